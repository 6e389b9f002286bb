package introspect

import (
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/ops/latency"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/stats"
)

// Logged returns the latest n entries of each log: "slow", "request" and "reply". Their
// Args are the command's name and its first key or "", and never a value.
func (r *Recorder) Logged(n int) map[string][]latency.Entry {
	logs := map[string][]latency.Entry{"slow": r.slow.Latest(n), "request": r.requests.Latest(n), "reply": r.replies.Latest(n)}
	for _, entries := range logs {
		for i := range entries {
			e := &entries[i]
			namesDatabase := e.Command.ID == command.RingWhy && e.Sent > 3
			e.Args = nameAndKey(e.Args)
			if namesDatabase { // so the key may not be one of e.DB
				e.Args[1] = ""
			}
		}
	}
	return logs
}

func nameAndKey(words []string) []string {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	out := []string{"", ""}
	if len(args) == 0 {
		return out
	}
	if cmd := command.Lookup(args[0]); cmd != nil {
		out[0] = strings.ToUpper(cmd.Name)
		if keys := cmd.AppendKeys(nil, args); len(keys) > 0 {
			out[1] = words[keys[0]]
		}
	}
	return out
}

// SlotTime is the time that commands have spent on a slot; 0 unless slots are counted.
func (r *Recorder) SlotTime(slot uint16) time.Duration {
	if all := r.slots.Load(); all != nil {
		return time.Duration(all[slot].took.Load())
	}
	return 0
}

// CommandStats returns the figures of each command that clients have sent.
func (r *Recorder) CommandStats() []stats.Command { return r.commands() }
