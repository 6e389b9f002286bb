package introspect

import (
	"fmt"
	"strings"

	"github.com/ringcache/ringcache/diagnostics"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/ops/latency"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// defaultEntries is how many entries SLOWLOG GET gives without a count.
const defaultEntries = 10

// logCommand answers SLOWLOG and COMMANDLOG.
func (s *Service) logCommand(c service.Caller, cmd *command.Command, args [][]byte, w *resp.Writer) {
	log := &s.rec.slow
	if cmd.Parent.ID == command.CommandLog && cmd.ID != command.CommandLogHelp {
		log = s.logOf(args[len(args)-1])
		if log == nil {
			w.Error("ERR type should be one of the following: slow, large-request, large-reply")
			return
		}
	}
	switch cmd.ID {
	case command.SlowLogGet, command.CommandLogGet:
		count := int64(defaultEntries)
		if len(args) > 2 {
			var ok bool
			if count, ok = resp.ParseInt(args[2]); !ok || count < -1 {
				w.Error("ERR count should be greater than or equal to -1")
				return
			}
		}
		if len(args) > 3 && cmd.ID == command.SlowLogGet {
			w.Error(fmt.Sprintf("ERR unknown subcommand or wrong number of arguments for '%.128s'. Try SLOWLOG HELP.", args[1]))
			return
		}
		writeEntries(w, c, log.Latest(int(min(count, diagnostics.MaxKept))))
	case command.SlowLogLen, command.CommandLogLen:
		w.Int(int64(log.Len()))
	case command.SlowLogReset, command.CommandLogReset:
		log.Reset()
		w.Simple("OK")
	case command.SlowLogHelp, command.CommandLogHelp:
		help(w, cmd.Parent.HelpLines())
	}
}

func (s *Service) logOf(kind []byte) *latency.Log {
	switch strings.ToLower(string(kind)) {
	case "slow":
		return &s.rec.slow
	case "large-request":
		return &s.rec.requests
	case "large-reply":
		return &s.rec.replies
	}
	return nil
}

func writeEntries(w *resp.Writer, c service.Caller, entries []latency.Entry) {
	w.Array(len(entries))
	for _, e := range entries {
		// The entry itself stays, so that the log has the same length and numbers for every user.
		if e.Sent > 1 && c.Restricted() && !c.Rules().SeesArguments(e.DB, e.Command, e.Arguments()) {
			e.Args = []string{e.Args[0], "(redacted)"}
		}

		w.Array(6)
		w.Int(e.ID)
		w.Int(e.At.Unix())
		w.Int(e.Value)
		w.Array(len(e.Args))
		for _, a := range e.Args {
			w.BulkString(a)
		}
		w.BulkString(e.Client)
		w.BulkString(e.Name)
	}
}

// latencyCommand answers LATENCY.
func (s *Service) latencyCommand(cmd *command.Command, args [][]byte, w *resp.Writer) {
	events := &s.rec.events
	switch cmd.ID {
	case command.LatencyDoctor:
		w.Verbatim("txt", s.latencyDoctor())
	case command.LatencyGraph:
		clusterReport := events.Graph(string(args[2]), s.o.Now().Unix())
		if clusterReport == "" {
			w.Error(fmt.Sprintf("ERR No samples available for event '%.128s'", args[2]))
			return
		}
		w.Verbatim("txt", clusterReport)
	case command.LatencyHistory:
		list := events.History(string(args[2]))
		w.Array(len(list))
		for _, sample := range list {
			w.Array(2)
			w.Int(sample.At)
			w.Int(sample.Millis)
		}
	case command.LatencyLatest:
		all := events.All()
		w.Array(len(all))
		for _, l := range all {
			w.Array(4)
			w.BulkString(l.Kind)
			w.Int(l.At)
			w.Int(l.Millis)
			w.Int(l.Max)
		}
	case command.LatencyReset:
		w.Int(int64(events.Reset(texts(args[2:])...)))
	case command.LatencyHistogram:
		s.histograms(args[2:], w)
	case command.LatencyHelp:
		help(w, cmd.Parent.HelpLines())
	}
}

// histograms answers LATENCY HISTOGRAM: for all commands that were called, or for
// those named; the name of a container stands for its subcommands.
func (s *Service) histograms(names [][]byte, w *resp.Writer) {
	wanted := map[string]bool{}
	for _, name := range names {
		wanted[strings.ToLower(string(name))] = true
	}
	var found []*command.Command
	var sums []*latency.Summary
	for c, sum := range s.rec.used {
		if sum.Count > 0 && (len(names) == 0 || wanted[c.FullName()] || c.Parent != nil && wanted[c.Parent.Name]) {
			found, sums = append(found, c), append(sums, sum)
		}
	}
	w.Map(len(found))
	for i, c := range found {
		w.BulkString(c.FullName())
		w.Map(2)
		w.BulkString("calls")
		w.Int(int64(sums[i].Count))
		w.BulkString("histogram_usec")
		steps := sums[i].Steps()
		w.Map(len(steps))
		for _, step := range steps {
			w.Int(step.Micros)
			w.Int(int64(step.Count))
		}
	}
}

// latencyDoctor says what the samples tell.
func (s *Service) latencyDoctor() string {
	events := &s.rec.events
	threshold := events.Threshold()
	if threshold == 0 {
		return "Latency is not monitored on this node. Switch it on with \"CONFIG SET latency-monitor-threshold <milliseconds>\"; " +
			"LATENCY HISTOGRAM and INFO latencystats tell about all commands without that.\n"
	}
	all := events.Figures()
	if len(all) == 0 {
		return fmt.Sprintf("No command has taken %d ms or more (latency-monitor-threshold) since the samples were reset.\n", threshold)
	}
	var b strings.Builder
	b.WriteString("Commands were slow on this node:\n\n")
	for i, f := range all {
		fmt.Fprintf(&b, "%d. %s: %d latency spikes (average %dms, mean deviation %dms, period %.2f sec). Worst all time event %dms.\n",
			i+1, f.Kind, f.Count, f.Mean, f.Deviation, f.Period, f.Greatest)
	}
	b.WriteString("\nWhat to look at:\n\n")
	if t := s.rec.slow.Threshold(); t < 0 || t > threshold*1000 {
		fmt.Fprintf(&b, "- SLOWLOG would not show all of them: CONFIG SET slowlog-log-slower-than %d does.\n", threshold*1000)
	} else {
		b.WriteString("- SLOWLOG GET shows which commands they were.\n")
	}
	for _, f := range all {
		if f.Kind == eventFast {
			b.WriteString("- Commands of O(1) were among them: the time went into waiting, for a script or transaction on the same slots, " +
				"for a slot that changed its owner, or for the processor (see the load of the machine).\n")
		} else {
			b.WriteString("- Commands over all keys (KEYS, SCAN with a large COUNT), large values and long scripts take their time; " +
				"others on the same slots wait for scripts.\n")
		}
	}
	return b.String()
}
