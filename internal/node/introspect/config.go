package introspect

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/storage/notify"
)

const (
	maxClients = 1_000_000 // the greatest value of maxclients
	minMemory  = 16 << 10  // the least of maxmemory
)

// config is the table of CONFIG, and the values that have no other home.
type config struct {
	params         map[string]param
	password, save atomic.Pointer[string]
	maxClients     atomic.Int64
	changed        sync.Map   // the names that were set since the start
	rewriting      sync.Mutex // one CONFIG REWRITE at a time
	firstUsers     []string   // at the start; nil once CONFIG REWRITE has written others
}

// params is the table of CONFIG GET and SET. A row has the configuration key that
// CONFIG REWRITE writes, and how to read, parse and set the value.
func (s *Service) params() map[string]param {
	c, rec, eng, notifier, moves := &s.config, s.rec, s.o.Engine, s.o.Notifier, s.o.Transfer
	limit := func() int64 { return eng.Stats().MaxBytes }
	setLimit := func(bytes int64) error {
		if err := eng.CheckLowerLimit(bytes); err != nil {
			return err
		}
		return eng.SetMaxBytes(bytes)
	}
	parseAnyPolicy := func(v string) (string, error) { return parsePolicy(v, eng.CustomPolicy()) }
	policy := fallible("policy", eng.Policy, parseAnyPolicy, eng.SetPolicy)
	policy.get = func() string { return redisPolicyName(eng.Policy()) }
	ownPolicy := fallible("policy", eng.Policy, parseAnyPolicy, eng.SetPolicy)
	sample := func() int64 { return int64(s.o.Detector.Sample()) }
	warmRate := func() int64 {
		keys, _ := moves.Rates()
		return int64(keys)
	}
	warmBytes := func() int64 {
		_, bytes := moves.Rates()
		return int64(bytes)
	}
	return map[string]param{
		"maxmemory":        fallible("max-memory", limit, parseLimit, setLimit),
		"maxmemory-policy": policy,
		"policy":           ownPolicy,
		"max-value":        fallible("max-value", eng.MaxValue, parseMaxValue, func(bytes int) error { return s.o.Node.SetMaxValue(bytes) }),
		"max-collection":   variable("max-collection", eng.MaxCollection, parseMaxCollection, eng.SetMaxCollection),
		"maxclients":       variable("max-clients", c.maxClients.Load, integer(1, maxClients), s.setMaxClients),
		"requirepass":      variable("password", func() string { return *c.password.Load() }, anyText, s.setPassword),

		"warm-rate":  limitOrAuto("warm-rate", warmRate, upTo(math.MaxInt32), func(v int64) { moves.SetRate(int(v), int(warmBytes())) }),
		"warm-bytes": limitOrAuto("warm-bytes", warmBytes, parseMemory, func(v int64) { moves.SetRate(int(warmRate()), int(v)) }),

		"spared-collections": variable("spared-collections", eng.LastingPercent, parseSparedPercent, eng.SetLastingPercent),

		"save": variable("save", s.SavePoints, s.parseSavePoints, s.setSavePoints),

		"script-time":   scriptTime(s.o.ScriptHost),
		"script-memory": scriptMemory(s.o.ScriptHost),

		"lua-time-limit":       luaTimeLimit(s.o.ScriptHost),
		"busy-reply-threshold": luaTimeLimit(s.o.ScriptHost),

		"hotkey-sample": variable("hotkey-sample", sample, upTo(hotkey.MaxSample), func(v int64) { s.o.Detector.SetSample(int(v)) }),

		"notify-keyspace-events":  variable("notify-keyspace-events", notifier.Events, notify.ParseEvents, notifier.SetEvents),
		"tracking-table-max-keys": variable("", notifier.MaxKeys, integer(0, math.MaxInt64), notifier.SetMaxKeys),

		"slowlog-log-slower-than":           logThreshold("slowlog-log-slower-than", &rec.slow),
		"slowlog-max-len":                   logLength("slowlog-max-len", &rec.slow),
		"commandlog-execution-slower-than":  logThreshold("slowlog-log-slower-than", &rec.slow),
		"commandlog-slow-execution-max-len": logLength("slowlog-max-len", &rec.slow),
		"commandlog-request-larger-than":    logThreshold("commandlog-request-larger-than", &rec.requests),
		"commandlog-large-request-max-len":  logLength("commandlog-large-request-max-len", &rec.requests),
		"commandlog-reply-larger-than":      logThreshold("commandlog-reply-larger-than", &rec.replies),
		"commandlog-large-reply-max-len":    logLength("commandlog-large-reply-max-len", &rec.replies),

		"latency-monitor-threshold":  variable("latency-monitor-threshold", rec.events.Threshold, strictInteger(0, math.MaxInt64), rec.events.SetThreshold),
		"cluster-slot-stats-enabled": variable("cluster-slot-stats-enabled", rec.countsSlots, parseYesNo, rec.countSlots),

		"enable-debug-command": fixed(s.o.Diagnostics.DebugCommand),
		"protected-mode":       fixed(s.o.Protected()),
		"timeout":              fixed(int(s.o.IdleTimeout.Seconds())),
		"databases":            fixed(s.o.Databases),
		"cluster-databases":    fixed(s.o.Databases),
		"port":                 fixed(s.o.Port),
		"availability-zone":    fixed(s.o.Zone),
	}
}

// fixedParams are parameters that clients and tools ask for and that do not
// change here, with the values of a Redis that behaves the same.
var fixedParams = map[string]string{
	"acllog-max-len": "128", "acl-pubsub-default": "resetchannels",
	"activedefrag": "no", "appendfsync": "everysec", "appendonly": "no", "client-output-buffer-limit": "normal 0 0 0 slave 0 0 0 pubsub 0 0 0",
	"cluster-allow-reads-when-down": "yes", "cluster-enabled": "yes", "cluster-node-timeout": "15000",
	"cluster-preferred-endpoint-type": "ip", "cluster-require-full-coverage": "no", "dbfilename": "", "dir": "",
	"hz": "10", "io-threads": "1", "latency-tracking": "yes", "latency-tracking-info-percentiles": "50 99 99.9", "lazyfree-lazy-eviction": "no", "lazyfree-lazy-expire": "no",
	"loglevel": "notice", "maxmemory-samples": "5", "proto-max-bulk-len": "536870912",
	"replica-read-only": "yes", "tcp-backlog": "511",
	"tcp-keepalive": "300",
}

func (s *Service) openConfig() {
	s.config.params = s.params()
	for name, value := range fixedParams {
		s.config.params[name] = fixed(value)
	}
	for name, value := range s.o.Params {
		s.config.params[name] = fixed(value)
	}
	if s.o.Single {
		s.config.params["cluster-enabled"] = fixed("no")
	}
	s.setSavePoints(s.o.Save)
	s.setPassword(s.o.Password)
	s.setMaxClients(int64(s.o.MaxClients))
}

func (s *Service) setPassword(password string) {
	s.config.password.Store(&password)
	if s.server != nil {
		s.server.SetPassword(password)
	}
}

func (s *Service) setMaxClients(count int64) {
	if s.server != nil {
		count = int64(s.server.SetMaxClients(int(count)))
	}
	s.config.maxClients.Store(count)
}

var configHelp = []string{
	"CONFIG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
	"GET <pattern>", "    Return parameters matching the glob-like <pattern> and their values.",
	"SET <directive> <value>", "    Set the configuration <directive> to <value>.",
	"RESETSTAT", "    Reset statistics reported by the INFO command.",
	"REWRITE", "    Rewrite the configuration file.",
	"HELP", "    Print this help.",
}

// configCommand answers CONFIG.
func (s *Service) configCommand(c service.Caller, cmd *command.Command, args [][]byte, w *resp.Writer) {
	switch cmd.ID {
	case command.ConfigGet:
		s.configGet(args[2:], w)
	case command.ConfigSet:
		s.configSet(c.UserName(), cmd, args, w)
	case command.ConfigResetStat:
		s.o.Engine.ResetStats()
		s.rec.reset()
		if s.server != nil {
			s.server.ResetStats()
		}
		w.Simple("OK")
	case command.ConfigRewrite:
		s.configRewrite(w)
	case command.ConfigHelp:
		help(w, configHelp)
	default:
		exec.UnknownSubcommand(w, command.ByID(command.Config), args[1])
	}
}

// configGet answers every parameter that matches one of the patterns, each once.
func (s *Service) configGet(patterns [][]byte, w *resp.Writer) {
	found := map[string]param{}
	for _, raw := range patterns {
		if len(found) == len(s.config.params) {
			break
		}
		pattern := strings.ToLower(string(raw))
		for name, p := range s.config.params {
			if ok, _ := path.Match(pattern, name); ok { // a malformed pattern matches nothing
				found[name] = p
			}
		}
	}
	w.Map(len(found))
	for _, name := range slices.Sorted(maps.Keys(found)) {
		w.BulkString(name)
		w.BulkString(found[name].get())
	}
}

// configSet sets all the given parameters or, if one is wrong, none.
func (s *Service) configSet(user string, cmd *command.Command, args [][]byte, w *resp.Writer) {
	if len(args)%2 != 0 {
		w.Error(errSyntax)
		return
	}
	var names []string
	var changes []func() error
	for pair := range slices.Chunk(args[2:], 2) {
		name := strings.ToLower(string(pair[0]))
		p, ok := s.config.params[name]
		if !ok {
			w.Error(fmt.Sprintf("ERR Unknown option or number of arguments for CONFIG SET - '%.128s'", pair[0]))
			return
		}
		apply, err := p.parse(string(pair[1]))
		if slices.Contains(names, name) {
			err = errors.New("duplicate parameter")
		}
		if err != nil {
			w.Error("ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + err.Error())
			return
		}
		names, changes = append(names, name), append(changes, apply)
	}
	if s.server != nil {
		defer s.rec.configure(s.server)
	}
	for i, apply := range changes {
		if err := apply(); err != nil {
			w.Error("ERR CONFIG SET failed - " + err.Error())
			return
		}
		s.config.changed.Store(names[i], true)
		value := "(hidden)"
		if !cmd.Secret(args, 3+2*i) {
			value = string(args[3+2*i])
		}
		s.o.Node.Record(event.New(event.Configured, names[i], value).By(user))
	}
	w.Simple("OK")
}

// configRewrite writes the users and parameters that were set since the start into the
// configuration file, and leaves the rest of it alone.
func (s *Service) configRewrite(w *resp.Writer) {
	if s.o.Diagnostics.Rewrite == nil {
		w.Error("ERR The server is running without a config file")
		return
	}
	s.config.rewriting.Lock()
	defer s.config.rewriting.Unlock()
	values := map[string]string{}
	for name, p := range s.config.params {
		if _, changed := s.config.changed.Load(name); changed && p.key != "" {
			values[p.key] = p.stored()
		}
	}
	if err := s.rewriteWithUsers(values); err != nil {
		w.Error("ERR Rewriting config file: " + err.Error())
		return
	}
	s.o.Logger.Info("configuration file rewritten by a client", "values", len(values))
	w.Simple("OK")
}

// Changed returns the present values of what CONFIG SET has changed, by configuration key, or by
// the parameter's name if CONFIG REWRITE does not write it.
func (s *Service) Changed() map[string]string {
	values := map[string]string{}
	for name, p := range s.config.params {
		if _, changed := s.config.changed.Load(name); changed {
			values[cmp.Or(p.key, name)] = p.stored()
		}
	}
	return values
}
