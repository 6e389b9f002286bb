package simulator

import (
	"fmt"
	"slices"
)

// ledger is an application that notes what it has stored, and a judge that knows nothing else. Its keys lie in one
// slot, so that they have the same owner and replicas under every placement.
type ledger struct {
	w      *world
	prefix string
	names  []string
	// allowed has the values that each key may have; "" stands for none.
	allowed map[string][]string
}

const (
	// ledgerTag is one of the checker's, so the act job writes in its slot.
	ledgerTag = "{0}"
	// ledgerClass keeps the keys and their replicas on full nodes.
	ledgerClass = "ledger high ledger:*"
)

func (w *world) newLedger() *ledger {
	w.versions++

	return &ledger{w: w, prefix: fmt.Sprintf("ledger:%d:", w.versions), allowed: map[string][]string{}}
}

// open names so many keys, which have no value yet.
func (l *ledger) open(kind string, count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprintf("%s%s%d%s", l.prefix, kind, i, ledgerTag))
	}

	return names
}

// store gives keys a value, or deletes them if that is "". A write that fails may have run or not.
func (l *ledger) store(entry *process, names []string, value string) {
	calls := callsOn(names, "SET", value, "EX", secondsOf(longLife))
	if value == "" {
		calls = callsOn(names, "DEL")
	}
	l.w.route(entry, calls)

	for i, name := range names {
		if l.allowed[name] == nil {
			l.names = append(l.names, name)
			l.allowed[name] = []string{""}
		}
		if calls[i].ok() {
			l.allowed[name] = nil
		}
		l.allow(names[i:i+1], value)
	}
}

// allow lets keys have one more value.
func (l *ledger) allow(names []string, value string) {
	for _, name := range names {
		l.allowed[name] = append(l.allowed[name], value)
	}
}

// check reads all keys. An error is a finding only on a site that has settled.
func (l *ledger) check(entry *process, settled bool) {
	reads := callsOn(l.names, "GET")
	l.w.route(entry, reads)

	var failed, gone, old []string
	for i, name := range l.names {
		switch c := reads[i]; {
		case !c.ok():
			failed = append(failed, name)
		case slices.Contains(l.allowed[name], c.reply.Text()):
		case c.reply.IsNull():
			gone = append(gone, name)
		default:
			old = append(old, name)
		}
	}

	l.w.mu.Lock()
	defer l.w.mu.Unlock()

	l.w.result.Counts["checked: values"] += len(reads) - len(failed)
	l.report("lost", "are gone", gone)
	l.report("old", "have a value that was deleted or replaced", old)
	if settled {
		l.report("unsettled", "cannot be read", failed)
	}
}

// report makes one finding of all keys that have the same fault. w.mu is held.
func (l *ledger) report(kind, fault string, names []string) {
	if len(names) > 0 {
		l.w.report(kind, "%d of the application's %d keys %s, such as %s", len(names), len(l.names), fault, names[0])
	}
}
