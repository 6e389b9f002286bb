package simulator

import (
	"slices"
	"strconv"
	"time"
)

// holdings are the locks and counters of a reboot. They have no class: a command that depends on whether a key
// exists must get the right answer or an error, whatever the key.
type holdings struct {
	locks    []string
	counters []string
}

// firstCount is where the counters stand at the stop.
const firstCount = 1000

// takeHoldings returns nil if one could not be stored.
func (w *world) takeHoldings(entry *process) *holdings {
	h := &holdings{}
	suffix := ":" + w.stamp(time.Now()) + ":"
	for i := range rebootSessions {
		h.locks = append(h.locks, "held"+suffix+strconv.Itoa(i))
		h.counters = append(h.counters, "counted"+suffix+strconv.Itoa(i))
	}

	writes := slices.Concat(callsOn(h.locks, "SET", "first", "EX", "3600"), callsOn(h.counters, "SET", strconv.Itoa(firstCount)))
	w.route(entry, writes)
	if slices.ContainsFunc(writes, func(c *call) bool { return !c.ok() }) {
		return nil
	}

	return h
}

// contend asks for the locks of one round of visits, and counts its counters on.
func (w *world) contend(entry *process, h *holdings, from int) {
	attempts := callsOn(h.locks[from:from+visitsAtOnce], "SET", "second", "NX", "EX", "3600")
	counts := callsOn(h.counters[from:from+visitsAtOnce], "INCR")
	w.route(entry, slices.Concat(attempts, counts))

	w.mu.Lock()
	defer w.mu.Unlock()

	for i, attempt := range attempts {
		w.result.Counts["checked: values"] += 2
		if attempt.ok() && !attempt.reply.IsNull() {
			w.report("lost", "%s grants the held lock %s again while all nodes start", attempt.by, attempt.args[1])
		}
		if c := counts[i]; c.ok() && (c.reply.Int <= firstCount) {
			w.report("lost", "%s begins the counter %s anew while all nodes start", c.by, c.args[1])
		}
	}
}
