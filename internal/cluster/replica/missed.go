package replica

import (
	"maps"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// While this node is frozen or cut off, its copies take over, and clients renew their TTLs. Afterwards such a copy may
// stay only if it had every change of its key. Nobody but this node can tell, so when a receiver's copies of
// a slot end, it remembers the changes that were never acknowledged.

const (
	// feedLag is for how many ms a change may be in the engine's feed before it reaches a queue.
	feedLag = 1000
	// maxEnded and maxMissedKeys bound what is remembered. Of further slots nothing is known.
	maxEnded      = 2 * engine.Slots
	maxMissedKeys = 2 * maxQueue
)

// holding names the copies of a slot at one process.
type holding struct {
	process uint64
	slot    uint16
}

// missedChanges has what the copies lack that have ended. Its lock comes after all others.
type missedChanges struct {
	mu     sync.Mutex
	ended  map[holding]reconcile.Missed
	keys   int   // in all of those
	pruned int64 // ms
}

// end notes that copies get no more changes from now on.
func (m *missedChanges) end(h holding, now int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	// Most copies end because slots move in good order, and nobody ever asks about those.
	if len(m.ended) >= maxEnded/2 && now-m.pruned > feedLag {
		m.pruned = now
		for old, missed := range m.ended {
			if now-missed.Since > reconcile.FadeFor.Milliseconds() {
				m.forgetLocked(old)
			}
		}
	}

	if m.ended == nil {
		m.ended = map[holding]reconcile.Missed{}
	}
	if _, known := m.ended[h]; !known && len(m.ended) < maxEnded {
		m.ended[h] = reconcile.Missed{Since: now - feedLag}
	}
}

// forget is for copies that are fed again, or that have missed changes which nobody can name.
func (m *missedChanges) forget(h holding) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.forgetLocked(h)
}

func (m *missedChanges) forgetLocked(h holding) {
	m.keys -= len(m.ended[h].Keys)
	delete(m.ended, h)
}

// add notes changes that a process will not get, as far as its copies of their slots have ended.
func (m *missedChanges) add(process uint64, changes ...change) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, c := range changes {
		h := holding{process, c.slot}
		missed, ended := m.ended[h]
		if !ended || !c.outdates() || c.at > missed.Since+2*feedLag { // the change log has the later ones
			continue
		}
		if c.kind == recordClear || m.keys >= maxMissedKeys {
			m.forgetLocked(h)
			continue
		}

		if missed.Keys == nil {
			missed.Keys = map[uint32]bool{}
			m.ended[h] = missed
		}
		m.keys -= len(missed.Keys)
		missed.Keys[engine.Fingerprint(c.key)] = true
		m.keys += len(missed.Keys)
	}
}

// outdates tells whether copies that lack c have an old value.
func (c *change) outdates() bool {
	return c.kind == recordClear || (c.kind == recordSet && !c.sameValue)
}

func (t *target) holding(slot uint16) holding { return holding{t.peer.Process(), slot} }

// noteState follows the state of a slot. mu is held.
func (t *target) noteState(slot uint16, from, to slotCopy) {
	switch {
	case from >= copyFills && to < copyFills && !t.overflow.slots.Has(slot): // else nobody knows what they lack
		t.s.missed.end(t.holding(slot), t.s.eng.Now())
		t.ending = true
	case from < copyFills && to >= copyFills:
		t.s.missed.forget(t.holding(slot))
	}
}

// noteMissed has to follow the end of any copies before changes leave the queue. mu is held.
func (t *target) noteMissed() {
	if !t.ending {
		return
	}

	t.ending = false
	for c := range t.queue.from(t.queue.acked) {
		t.s.missed.add(t.peer.Process(), c)
	}
}

// abandon ends all copies at a receiver that is not one any more.
func (t *target) abandon() {
	t.cancel()

	t.mu.Lock()
	defer t.mu.Unlock()

	t.setAll(t.slots[copyPassing].Set, copyNone)
	t.noteMissed()
	t.forgetOverflow()
}

// Missed returns which changes of a slot have not reached its copies at a process; nil if that is unknown.
// It is for a process whose copies have taken over, so they have ended if this node has not noticed yet.
func (s *Streams) Missed(process uint64, slot uint16) *reconcile.Missed {
	targets := s.all()
	if i := slices.IndexFunc(targets, func(t *target) bool { return t.peer.Process() == process }); i >= 0 {
		targets[i].noteTakeover(slot)
	}

	s.missed.mu.Lock()
	defer s.missed.mu.Unlock()

	missed, known := s.missed.ended[holding{process, slot}]
	if !known {
		return nil
	}
	missed.Keys = maps.Clone(missed.Keys)

	return &missed
}

// noteTakeover follows the news that the receiver has served a slot. It has taken this node for dead, which ends
// its copies of all slots.
func (t *target) noteTakeover(slot uint16) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.slots[copyFills].Has(slot) {
		t.slots[copyFills].Each(t.resyncLocked)
	}
	t.noteMissed()
}
