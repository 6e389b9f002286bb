package simulator

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	// strandedName is the place in the network of the clients that lose a node together with its members.
	strandedName = "stranded"
	// strandedFor is long enough for a takeover. A frozen node, whose timers go on, has not dropped the others by then.
	strandedFor = 20 * time.Second
	// strandedWrites arrive one a second after the fault, as retransmissions do: before, during and after the merge.
	strandedWrites = 8
)

// strand lets writes wait in sockets while their node is replaced, and changes their keys at the stand-ins. None of
// them may run when the node is back. It has keys of its own, because the others may be old after a split.
func (w *world) strand(a Act) bool {
	victim := w.entry(a.Words[:1])
	if victim == nil {
		return false
	}

	w.mu.Lock()
	calm := w.calm(victim.machine.site) && len(w.faults.cuts) == 0
	others := slices.DeleteFunc(victim.machine.site.running(), func(p *process) bool { return p == victim })
	w.mu.Unlock()
	inPass := a.Options["by"] == "pass"
	frozen := inPass || a.Options["by"] == "freeze"
	if !calm || len(others) == 0 || (frozen && len(others) == 1) {
		return false
	}

	keys := keysServedBy(victim, strandedWrites)
	var writers sync.WaitGroup
	if inPass {
		readings := 1 + w.rnd.IntN(2*strandedWrites)
		writers.Go(func() { w.writeInPass(victim, keys, readings) }) // ends soon after the freeze
	} else {
		for i, key := range keys {
			if conn, err := w.net.Dialer(strandedName)(context.Background(), victim.addr()); err == nil {
				writers.Go(func() { writeLate(conn, key, strandedFor+time.Duration(i)*time.Second) }) // ends soon after that
			}
		}
	}
	pass(time.Millisecond) // the node accepts them

	w.net.Block(victim.host, strandedName, !inPass)
	if frozen {
		w.freeze(Act{Words: []string{victim.machine.name, strandedFor.String()}})
	} else {
		w.cut(Act{Words: []string{victim.machine.name, "from", "all"}})
	}
	end := time.Now().Add(strandedFor + time.Millisecond)

	pass(strandedFor - callWait)
	var deletes []*call
	if !slices.ContainsFunc(others, func(p *process) bool { return p.sees(victim) }) {
		for _, key := range keys {
			deletes = append(deletes, &call{args: []string{"DEL", key}})
		}
		w.route(others[0], deletes)
	}

	pass(time.Until(end))
	w.heal()
	w.net.Block(victim.host, strandedName, false)
	writers.Wait()
	w.settle()

	w.checkStranded(others[0], deletes)

	return true
}

func keysServedBy(p *process, count int) (keys []string) {
	for i := 0; i < ring.Slots && len(keys) < count; i++ {
		if key := "stranded:" + strconv.Itoa(i); p.node.Serving(ring.SlotString(key)) {
			keys = append(keys, key)
		}
	}

	return keys
}

// writeLate is the kernel of a client that has given a write up.
func writeLate(conn net.Conn, key string, after time.Duration) {
	defer conn.Close()

	pass(after)
	giveUp(conn, resp.AppendCommandStrings(nil, "SET", key, "given up"))
}

func (w *world) checkStranded(entry *process, deletes []*call) {
	var reads []*call
	for _, c := range deletes {
		if c.ok() {
			reads = append(reads, &call{args: []string{"GET", c.args[1]}})
		}
	}
	w.route(entry, reads)

	w.mu.Lock()
	defer w.mu.Unlock()

	for _, c := range reads {
		w.result.Counts["checked: values"]++
		if c.ok() && !c.reply.IsNull() {
			w.report("old", "%s returns %s from a write that had waited through its failover, in spite of a later DEL", c.by, c.args[1])
		}
	}
}
