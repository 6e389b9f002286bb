package simulator

import (
	"bytes"
	"net"
	"slices"
	"strconv"
	"time"
)

const (
	// lastWordWithin is enough for a giver to tell the holders of its copies that it has given their slots up.
	lastWordWithin = 300 * time.Millisecond
	// trippedKeys are so many that one step of a join moves a dozen from each giver.
	trippedKeys = 1500
)

// trip fails a giver at the worst moment: it has given slots up, and its agreement is lost. The taker is started
// for that, or is about to wake. It has keys of its own, because the others are excused if they move in a fault.
func (w *world) trip(a Act) bool {
	giver := w.entry(a.Words[:1])
	if giver == nil {
		return false
	}

	w.mu.Lock()
	s := giver.machine.site
	others := slices.DeleteFunc(s.running(), func(p *process) bool { return p == giver || p.frozen() })
	copied := w.keep && w.replicas > 0 && s.filled == 0 && len(w.faults.cuts) == 0
	w.mu.Unlock()
	if !copied || len(others) == 0 {
		return false
	}

	witness := others[0]
	writes := w.onTrippedKeys(witness, trippedKeys, "SET", "before")
	pass(calmAfter)
	if !w.failAtAgreement(giver, a) {
		return false
	}

	pass(strandedFor - callWait)
	var deletes []*call
	if !witness.sees(giver) {
		deletes = w.onTrippedKeys(witness, trippedKeys/4, "DEL")
	}
	pass(callWait + time.Second)
	w.settle()

	w.checkTripped(writes, deletes, w.onTrippedKeys(witness, trippedKeys, "GET"))

	return true
}

// failAtAgreement reports whether the giver was asked for any entries.
func (w *world) failAtAgreement(giver *process, a Act) bool {
	giver.lostAgreement.Store(false)
	giver.losesAgreement.Store(true)
	defer giver.losesAgreement.Store(false)

	w.start(Act{Words: a.Words[1:2], Options: map[string]string{"together": "yes"}})
	for end := time.Now().Add(time.Minute); !giver.lostAgreement.Load(); pass(2 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	pass(w.duration(a.Options["after"], lastWordWithin))

	switch a.Options["by"] {
	case "freeze":
		return w.freeze(Act{Words: []string{a.Words[0], strandedFor.String()}})
	case "both":
		return w.crash(Act{Words: a.Words[:2]})
	}

	return w.crash(Act{Words: a.Words[:1]})
}

// Write loses each agreement that exports entries, if the process is to. The asker waits until the fault has come.
func (c clockedConn) Write(b []byte) (int, error) {
	c.p.delayImport(b)
	if c.p.losesAgreement.Load() && bytes.Contains(b, []byte(" EXPORTS ")) {
		c.p.lostAgreement.Store(true)
		pass(2 * lastWordWithin)

		return 0, net.ErrClosed
	}

	return c.Conn.Write(b)
}

func (w *world) onTrippedKeys(entry *process, count int, command string, args ...string) (calls []*call) {
	for i := range count {
		calls = append(calls, &call{args: append([]string{command, "tripped:" + strconv.Itoa(i)}, args...)})
	}
	w.route(entry, calls)

	return calls
}

func (w *world) checkTripped(writes, deletes, reads []*call) {
	w.mu.Lock()
	defer w.mu.Unlock()

	lost := 0
	for i, read := range reads {
		if !read.ok() || !writes[i].ok() {
			continue
		}

		w.result.Counts["checked: values"]++
		if i >= len(deletes) && read.reply.IsNull() {
			lost++
		}
		if i < len(deletes) && deletes[i].ok() && !read.reply.IsNull() {
			w.report("old", "%s returns %s, which was deleted while its giver was away", read.by, read.args[1])
		}
	}

	if lost > 0 {
		w.report("lost", "%d keys that had replicas went with a giver that failed as it agreed", lost)
	}
}
