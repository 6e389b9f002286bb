package dispatch_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/dispatch"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// way is one way from a request to the engine, as a test takes it.
type way struct {
	setup setup
	offer offer
	// through are its functions that reach the engine. It is known to be taken if the first of them is running when the
	// engine hears of the request.
	through []string
	// prepare may be nil. It runs before a guard is provoked.
	prepare func(*trip)

	// read returns the key's value, "nil" or an error. write deletes the key, unless stores says that it sets "new".
	// Either may be nil.
	read, write func(*trip) string
	stores      bool
	// entersGate says that the way itself waits at the gate, and not the server before it.
	entersGate bool
}

// trip is one request on a way.
type trip struct {
	*scene
	user string // may be ""
	// arriving is called just before the request is let in, and admitted between that and its lock.
	arriving, admitted func()
}

const (
	// firstWait is how long the first reader waits under stampedeRule, before it is sent to the database too.
	firstWait    = 2 * time.Second
	stampedeRule = "collapse=4s holdoff=2s"

	// These scripts use a key that they have not declared.
	getScript     = "return(redis.call('get',ARGV[1]))"
	delScript     = "return(redis.call('del',ARGV[1]))"
	wideGetScript = "redis.call('dbsize')" + getScript
	wideDelScript = "redis.call('dbsize')" + delScript
)

var ways = map[string]way{
	"GET without a lock": {offer: asShortPath, through: []string{"read", "get", "getRuled"}, read: sends("GET $k")},
	"short path":         {offer: asShortPath, through: []string{"ExecIn"}, read: sends("GETEX $k"), write: sends("GETDEL $k")},
	"one slot":           {through: []string{"lockAndRun", "lock"}, read: sends("MGET $k"), write: sends("DEL $k")},
	"read that has waited": {setup: setup{rule: stampedeRule}, through: []string{"ResumeRead"}, prepare: beginLoad,
		read: parks("GET $k"), write: parks("GETEX $k PXAT 1")},
	"forwarded": {through: []string{"runForwarded"}, read: forwards("GET $k"), write: forwards("DEL $k"), entersGate: true},
	"replica":   {setup: setup{replica: true}, through: []string{"answerFromCopy"}, read: sends("READONLY; GET $k")},
	"hot copy":  {through: []string{"hotCopy"}, prepare: pinKey, read: copies},

	"script on a loop": {offer: asLoop, through: []string{"tryScript"}, prepare: loadScripts,
		read: evals(getScript, "$kmine"), write: evals(delScript, "$kmine")},
	"script on a worker":    {through: []string{"lockAndRun"}, read: evals(getScript, "$kmine"), write: evals(delScript, "$kmine")},
	"script over all slots": {through: []string{"runWide"}, read: evals(wideGetScript), write: evals(wideDelScript)},
	"transaction":           {through: []string{"runQueued", "lockWithKeys", "await"}, read: queues("GET $k"), write: queues("DEL $k")},
	"queued script": {through: []string{"runQueued", "importForScripts"},
		read: queues("EVAL " + getScript + " 1 $kmine $k"), write: queues("EVAL " + delScript + " 1 $kmine $k")},

	"span": {setup: setup{single: true}, through: []string{"runSpanning", "lockSpan"},
		read: first(sends("MGET $k mine")), write: sends("DEL $k mine")},
	"script on a span": {setup: setup{single: true}, offer: asLoop, through: []string{"trySpanning"}, prepare: loadScripts,
		read: evals(getScript, "$kmine", "mine"), write: evals(delScript, "$kmine", "mine")},
	"transaction on a span": {setup: setup{single: true}, through: []string{"transactSingle"}, read: queues("GET $k"), write: queues("DEL $k")},

	"flush":           {through: []string{"flush"}, write: sends("FLUSHDB")},
	"no keys":         {through: []string{"runKeyless", "keysWhileImporting", "countWhileImporting", "randomKeyWhileImporting"}, read: lists("KEYS *")},
	"SCAN of a proxy": {through: []string{"scanWithSlots", "writeServedSlots", "scanWhileImporting", "scanSlot", "typeOf", "fetchListed"}, read: scansSlot},

	"embedded call":   {through: []string{"Do"}, read: calls("GET $k"), write: calls("DEL $k")},
	"embedded Get":    {through: []string{"Get"}, read: embeddedGet},
	"embedded Set":    {through: []string{"Set"}, write: embeddedSet, stores: true},
	"embedded Delete": {through: []string{"Delete"}, write: embeddedDelete},
}

func (tr *trip) connect() client {
	return tr.dialAt(frontAddr, respclient.Options{Username: tr.user, Password: tr.user})
}

// last sends commands, of which the last is the request.
func (tr *trip) last(c client, commands string) string {
	if i := strings.LastIndex(commands, "; "); i >= 0 {
		if reply := c.do(commands[:i]); isError(reply) {
			return reply
		}
		commands = commands[i+2:]
	}

	tr.arriving()
	tr.front.beforeNext(tr.admitted)

	return c.do(commands)
}

func sends(commands string) func(*trip) string {
	return func(tr *trip) string { return tr.last(tr.connect(), commands) }
}

func queues(command string) func(*trip) string { return sends("MULTI; " + command + "; EXEC") }

func evals(script string, keys ...string) func(*trip) string {
	return sends(fmt.Sprintf("EVAL %s %d %s $k", script, len(keys), strings.Join(keys, " ")))
}

// loadScripts compiles them, which an event loop does not.
func loadScripts(tr *trip) { tr.dial().do("SCRIPT LOAD " + getScript + "; SCRIPT LOAD " + delScript) }

func forwards(command string) func(*trip) string {
	return func(tr *trip) string { return tr.last(tr.dialAt(frontAddr, tr.asMember()), "RC.FORWARD 0 "+command) }
}

// first keeps the first element of a reply.
func first(request func(*trip) string) func(*trip) string {
	return func(tr *trip) string {
		reply := request(tr)
		if !isError(reply) {
			reply, _, _ = strings.Cut(reply, " ")
		}

		return reply
	}
}

func pinKey(tr *trip) {
	tr.dial().send("RING", "HOT", "RULE", "SET", "$k pin level=2")
	time.Sleep(time.Second)
}

func copies(tr *trip) string { return first(sends("HOTKEYS COPY $k"))(tr) }

// lists takes a key that is listed for one that has its old value.
func lists(command string) func(*trip) string {
	return func(tr *trip) string {
		reply := sends(command)(tr)

		switch {
		case isError(reply):
			return reply
		case strings.Contains(reply, tr.key):
			return "old"
		}

		return "nil"
	}
}

func scansSlot(tr *trip) string {
	return lists(fmt.Sprintf("SCAN %d TYPE string WITHSLOTS", uint64(ring.SlotString(tr.key))<<32))(tr)
}

// beginLoad has another client miss the key.
func beginLoad(tr *trip) {
	tr.removeSilently()
	tr.dial().do("GET $k")
}

// parks sends a read that waits for that load until its time is up, and then finds the key.
func parks(command string) func(*trip) string {
	return func(tr *trip) string {
		c := tr.connect()
		reply := make(chan string, 1)
		end := time.Now().Add(firstWait)
		go func() { reply <- c.do(command) }()

		time.Sleep(10 * time.Millisecond)
		tr.check(tr.b.Engine().Set(ring.SlotString(tr.key), []byte(tr.key), []byte("old"), 0))
		tr.admitted()

		time.Sleep(time.Until(end) - 10*time.Millisecond)
		tr.arriving()

		return <-reply
	}
}

// removeSilently deletes the key where it is, without a rule or an import hearing of it.
func (tr *trip) removeSilently() {
	holder := tr.b
	if tr.importing {
		holder = tr.Get("a").Node
	}

	tx := holder.Engine().LockAny(ring.SlotString(tr.key))
	defer tx.Unlock()
	tx.Invalidate([]byte(tr.key))
}

// embedded takes a short path, if there is one, and then Do, as the node's own methods do.
func (tr *trip) embedded(short func(dispatch.Pass) (string, error), line string) string {
	tr.arriving()
	pass, err := tr.b.Enter(context.Background())
	tr.check(err)
	tr.admitted()

	if short != nil {
		reply, err := short(pass)

		switch {
		case err == nil:
			return reply
		case errors.Is(err, errs.ErrNotFound):
			return "nil"
		case !errors.Is(err, errs.ErrNotServing):
			return "-" + err.Error()
		}
	}

	var args [][]byte
	for word := range strings.FieldsSeq(strings.ReplaceAll(line, "$k", tr.key)) {
		args = append(args, []byte(word))
	}
	w := resp.Writer{Proto: 2}
	pass.Do(context.Background(), dispatch.Call{Cmd: command.Lookup(args[0]), Args: args}, &w)

	return showEncoded(w.Buf)
}

func calls(line string) func(*trip) string {
	return func(tr *trip) string { return tr.embedded(nil, line) }
}

func embeddedGet(tr *trip) string {
	return tr.embedded(func(p dispatch.Pass) (string, error) {
		value, err := p.Get(ring.SlotString(tr.key), tr.key, nil)
		return string(value), err
	}, "GET $k")
}

func embeddedSet(tr *trip) string {
	return tr.embedded(func(p dispatch.Pass) (string, error) { return "OK", p.Set(tr.key, []byte("new"), 0) }, "SET $k new")
}

func embeddedDelete(tr *trip) string {
	return tr.embedded(func(p dispatch.Pass) (string, error) {
		found, err := p.Delete(tr.key)
		if !found {
			return "0", err
		}
		return "1", err
	}, "DEL $k")
}
