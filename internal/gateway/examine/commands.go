package examine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

// judgeCommands holds what the servers have run against the table of commands.
func (r *Report) judgeCommands(surveys []*importer.Survey) {
	calls := map[string]int64{}
	clustered := true
	for _, s := range surveys {
		addCalls(calls, s)
		clustered = clustered && s.Number("cluster_enabled") == 1

		if s.Number("blocked_clients") > 0 && len(s.Blocked) == 0 {
			r.find(everyWay(Unknown), "blocked clients", "they may be the workers of a queue, but CLIENT LIST did not show them; allow it, and examine again")
		}
	}

	written := false
	for _, name := range slices.Sorted(maps.Keys(calls)) {
		evidence := fmt.Sprintf("%s (%d)", strings.ToUpper(name), calls[name])
		cmd := lookUp(name)
		if cmd == nil {
			r.judgeMissing(name, evidence)
			continue
		}

		written = written || cmd.Flags.Has(command.Write)
		if cmd.ID == command.Wait {
			r.find(Verdicts{Check, No, Check}, evidence, "only a cluster with replicas confirms writes, and not through the proxy")
		}
		if cmd.ID.Is(command.Script) {
			r.find(everyWay(Check), evidence, "Redis does not show its scripts; try them on a node, where they cannot call commands about the server, such as INFO")
		}
		if slices.Contains([]string{"lpop", "rpop", "lmpop", "lmove", "rpoplpush"}, name) {
			r.find(everyWay(Check), evidence, polledQueue)
		}
		if !clustered { // else its clients keep to the slots already
			r.judgeSlots(cmd, evidence)
		}
	}

	// Reads prove nothing, since an earlier examination has sent some.
	if !written {
		r.find(everyWay(Unknown), "no writes in INFO commandstats", "the statistics do not show the applications at work; examine again after they have run")
	}
}

// addCalls adds the calls that have succeeded or are waiting. What fails on Redis may fail here too.
func addCalls(calls map[string]int64, s *importer.Survey) {
	for field, value := range s.Info {
		name, isCommand := strings.CutPrefix(strings.ToLower(field), "cmdstat_")
		if n := figure(value, "calls") - figure(value, "failed_calls"); isCommand && n > 0 {
			calls[name] += n
		}
	}

	for _, name := range s.Blocked {
		calls[name] = max(calls[name], 1)
	}
}

// figure reads a part of a value such as "calls=2,usec=15". It is 0 if an old server lacks it.
func figure(value, name string) int64 {
	_, rest, _ := strings.Cut(","+value, ","+name+"=")
	digits, _, _ := strings.Cut(rest, ",")
	n, _ := strconv.ParseInt(digits, 10, 64)
	return n
}

// lookUp finds a command by a name such as "get" or "client|list", or returns nil.
func lookUp(name string) *command.Command {
	top, sub, nested := strings.Cut(name, "|")
	cmd := command.Lookup([]byte(top))
	if cmd != nil && nested && cmd.Subs != nil {
		return cmd.Sub([]byte(sub))
	}
	return cmd
}

func (r *Report) judgeMissing(name, evidence string) {
	top, _, _ := strings.Cut(name, "|")
	why := cmp.Or(command.WhyOmitted([]byte(top)), "ring-cache has no such command; that does not matter if only your hosting service sends it")

	switch command.SenderOf(name) {
	case command.Application:
		r.find(everyWay(No), evidence, why)
	case command.Operator:
		r.find(everyWay(Check), evidence, why)
	}
}

// judgeSlots finds the commands that may have keys in several slots. The statistics have no arguments,
// so only the user can tell whether they do.
func (r *Report) judgeSlots(cmd *command.Command, evidence string) {
	severalKeys := len(cmd.KeySpecs) > 1 || cmd.LastKey != cmd.FirstKey || (len(cmd.KeySpecs) == 1 && cmd.KeySpecs[0].KeyNum)

	switch {
	case cmd.ID == command.SwapDB:
		r.find(Verdicts{Yes, No, No}, evidence, "the nodes of a cluster cannot all swap databases at the same instant")
	case cmd.ID == command.Exec:
		r.find(Verdicts{Yes, Check, Check}, evidence, "a transaction's keys need one hash tag; the proxy also takes any keys for plain writes, and with "+
			"split-transactions: all for any commands without WATCH; it is then atomic only per slot, and a retry may count twice")
	case cmd.ID.Is(command.Script):
		r.find(Verdicts{Yes, Check, Check}, evidence, "a script has to declare its keys, and they need one hash tag")
	case cmd.ID == command.Rename, cmd.ID == command.MSetEx:
		r.find(Verdicts{Yes, Check, Check}, evidence, "the keys of one call need one hash tag; the proxy can do without, but not atomically")
	case proxy.Splits(cmd):
		r.find(Verdicts{Yes, Yes, Check}, evidence, "the keys of one call need one hash tag, unless the client splits it as the proxy does")
	case severalKeys:
		r.find(Verdicts{Yes, Check, Check}, evidence, "the keys of one call need one hash tag")
	case cmd.ID == command.Keys, cmd.ID == command.FlushAll, cmd.ID == command.FlushDB:
		r.find(Verdicts{Yes, Yes, Check}, evidence, "a node has only its own keys, so the client has to send this to all")
	}
}
