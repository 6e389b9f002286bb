package proxy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lib/glob"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// answerLocally executes a command of kind local.
func (p *Proxy) answerLocally(ctx context.Context, u *upstream, j *job) {
	w, nodes := j.r.writer(), u.census(ctx, j.r.account.root)
	switch j.Spec.ID {
	case command.Time:
		now := time.Now()
		w.Array(2)
		w.BulkString(strconv.FormatInt(now.Unix(), 10))
		w.BulkString(strconv.Itoa(now.Nanosecond() / 1000))
	case command.Role:
		w.Array(3)
		w.BulkString("master")
		w.Int(0)
		w.Array(0)
	case command.Info:
		if j.r.c.s.Translated() {
			w.Bulk(p.memcachedStats(nodes))
		} else {
			w.Verbatim("txt", p.info(u, nodes, j.Args[1:]))
		}
	case command.ClientTracking:
		j.r.tracker.confirm(ctx, j.r)
		w.Simple("OK")
	case command.RingOutage:
		j.r.answer(p.orderOutage(ctx, j))
		return
	case command.RingStep:
		p.answerStep(j.Args[2:], &w)
	case command.ConfigGet:
		p.configGet(nodes, u.keyspaceEvents(ctx, j), j.Args[2:], &w)
	case command.ConfigSet:
		p.configSet(j.Args[2:], &w)
	}
	j.r.reply.Buf = w.Buf
}

// param is a row of CONFIG. set is nil if the value cannot be changed.
type param struct {
	get func(census) any
	set func(string) error
}

func (p *Proxy) newParams() map[string]param {
	fixed := func(v any) param { return param{get: func(census) any { return v }} }
	return map[string]param{
		"upstream":      fixed(strings.Join(p.o.Upstream.Addrs, ",")),
		"upstream-auth": fixed(map[bool]string{false: "proxy", true: "client"}[p.o.ClientAuth]),
		"timeout":       {p.idleSeconds, p.setIdleTimeout}, // Redis's, which is idle-timeout here
		"in-flight":     fixed(p.o.Server.InFlight),
		"near-cache":    fixed(p.o.NearBytes),
		"links":         fixed(p.o.MaxDedicated),
		"buffer-limit":  fixed(p.o.Server.BufferLimit),
		"on-failure":    {func(census) any { return map[bool]string{false: "error", true: "miss"}[p.miss.Load()] }, p.setOnFailure},

		"split-transactions": {func(census) any { return p.splitting() }, p.setSplitting},

		"maxclients":       {get: func(census) any { return p.o.Server.MaxClients }},
		"maxmemory":        {get: func(c census) any { return c.sum("maxmemory") }},
		"maxmemory-policy": {get: func(c census) any { return c.first("maxmemory_policy") }},
		"databases":        {get: func(census) any { return handler{p}.Databases() }},
		"save":             fixed(""),
		"appendonly":       fixed("no"),
		"cluster-enabled":  fixed("no"),
	}
}

func (p *Proxy) setOnFailure(value string) error {
	value = strings.ToLower(value)
	if value != "error" && value != "miss" {
		return errors.New("argument must be error or miss")
	}
	p.miss.Store(value == "miss")
	return nil
}

// setIdleTimeout takes seconds, as Redis does.
func (p *Proxy) setIdleTimeout(value string) error {
	seconds, err := strconv.ParseInt(value, 10, 32)
	if err != nil || seconds < 0 {
		return errors.New("argument must be between 0 and 2147483647 inclusive, in seconds")
	}

	p.srv.SetIdleTimeout(time.Duration(seconds) * time.Second)
	return nil
}

// idleSeconds rounds up, since 0 would say that idle clients stay.
func (p *Proxy) idleSeconds(census) any {
	return int64((p.srv.IdleTimeout() + time.Second - 1) / time.Second)
}

func matchesAny(patterns [][]byte, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern []byte) bool { return glob.Match(strings.ToLower(string(pattern)), name) })
}

// keyspaceEvents returns the nodes' setting as a row of CONFIG, if it is asked for and all that tell agree.
// Spring Session reads it, and insists on changing it unless it has the letters that it needs.
func (u *upstream) keyspaceEvents(ctx context.Context, j *job) map[string]param {
	const name = "notify-keyspace-events"
	if sh := u.shape.Load(); sh == nil || sh.fragile || !matchesAny(j.Args[2:], name) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, u.p.nodeWait/4) // as in census
	defer cancel()

	var letters []string
	for _, reply := range u.ask(ctx, j.r.account.root, u.nodes(), []byte("CONFIG"), []byte("GET"), []byte(name)) {
		if value, told := reply.Find(name); told {
			letters = append(letters, value.Text())
		}
	}
	if len(slices.Compact(letters)) != 1 {
		return nil
	}
	return map[string]param{name: {get: func(census) any { return letters[0] }}}
}

func (p *Proxy) configGet(nodes census, more map[string]param, patterns [][]byte, w *resp.Writer) {
	params := maps.Clone(p.params)
	maps.Copy(params, more)
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(params)), func(name string) bool { return !matchesAny(patterns, name) })
	w.Map(len(names))
	for _, name := range names {
		w.BulkString(name)
		w.BulkString(fmt.Sprint(params[name].get(nodes)))
	}
}

func (p *Proxy) configSet(args [][]byte, w *resp.Writer) {
	err := errors.New("the proxy cannot change it; set it on the nodes, or restart the proxy")
	set := p.params[strings.ToLower(string(args[0]))].set
	if len(args) != 2 {
		err = errors.New("the proxy sets one parameter at a time")
	} else if set != nil {
		err = set(string(args[1]))
	}
	if err != nil {
		w.Error(fmt.Sprintf("ERR CONFIG SET failed (possibly related to argument '%.128s') - %v", args[0], err))
		return
	}
	w.Simple("OK")
}
