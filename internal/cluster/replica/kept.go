package replica

import (
	"encoding/binary"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// A holder that has kept entries from before its stream has none that is outdated. But it may lack some, have earlier
// deadlines, or have keys that the owner lacks. So once the slot's import is over, its keys are offered and compared by
// digest. Then a list of them settles the slot: the holder removes all others.
//
// An imported entry is copied like a write. But such a holder most likely has that very value, and sending it back would be a third of all bytes
// of a join. So those echoes are left out, and the comparison finds what it lacks. Keys of a class are
// not left out for their only source: it may evict them, and they must not be without a copy for as long as an import takes.

const (
	// maxFingerprints bounds a list of keys. A slot with more is never settled, which costs only the records of misses.
	maxFingerprints  = 1 << 24
	fingerprintBytes = 4
)

// keptSlots are those in which a receiver has kept entries. target.mu guards them.
type keptSlots struct {
	// What the barrier has said of the receiver:
	holds, hasAll, saves handoff.Set
	lends                handoff.Set // these are not settled before lentUntil
	lentUntil            int64       // ms

	others    slotCount   // it may have keys that the owner lacks
	unequal   handoff.Set // of those, the ones that have yet to be compared
	comparing handoff.Set // of those, the ones whose keys are being offered
	tooLarge  handoff.Set // they have more keys than a list can name
	next      int64       // ms: when they are looked at again
}

func (k *keptSlots) note(slot uint16, h handoff.Holder, now int64) {
	k.holds.Add(slot)
	if h.HasAll {
		k.hasAll.Add(slot)
	}
	if h.Saves {
		k.saves.Add(slot)
	}
	if h.Lends {
		k.lends.Add(slot)
		k.lentUntil = now + handoff.KeepFor.Milliseconds()
	}
}

// restart is for a slot that begins anew. A loan goes on.
func (k *keptSlots) restart(slot uint16) {
	k.hasAll.Remove(slot)
	k.unequal.Remove(slot)
	k.comparing.Remove(slot)
	k.tooLarge.Remove(slot)
	k.others.remove(slot)
}

func (k *keptSlots) forget(slot uint16) {
	k.restart(slot)
	k.holds.Remove(slot)
	k.saves.Remove(slot)
	k.lends.Remove(slot)
}

// skipsEcho tells whether an import of a slot is left out. mu is held.
func (t *target) skipsEcho(slot uint16) bool {
	k := &t.kept
	return k.holds.Has(slot) && !k.comparing.Has(slot) && (k.unequal.Has(slot) || !t.slots[copyFills].Has(slot))
}

// noteKept follows the answer that a slot has begun with entries. mu is held.
func (t *target) noteKept(slot uint16) {
	t.kept.others.add(slot)
	t.kept.unequal.Add(slot)
	if t.kept.hasAll.Has(slot) || t.kept.saves.Has(slot) {
		t.set(slot, copyFull)
	} else {
		t.set(slot, copyMends)
	}
}

// settleKept adds the settlements that are due, and returns when to look again.
func (t *target) settleKept(w *writer) time.Duration {
	t.mu.Lock()
	t.follower.HasOthers.Store((t.kept.others.n > 0) || (t.slots[copyWaits].n > t.slots[copyFills].n))
	if t.kept.others.n == 0 { // as for nearly every Batch
		t.mu.Unlock()
		return nothingDue
	}

	slots := t.kept.others
	due := w.b.Sent >= t.kept.next
	busy := !t.kept.unequal.Empty() || !slots.Without(t.kept.lends.Or(t.kept.tooLarge)).Empty()
	t.mu.Unlock()

	if due {
		w.allow(copyKeys)
		for slot := range slots.All() {
			if w.room() && !t.s.o.Importing(slot) && t.s.eng.Serving(slot) && t.isDueToSettle(slot, w.b.Sent) {
				t.settle(w, slot)
			}
		}
		if w.room() {
			t.putOffSettling(w.b.Sent)
		}
	}

	if busy {
		return timing.Tick
	}
	return nothingDue
}

func (t *target) putOffSettling(now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept.next = now + timing.Tick.Milliseconds()
}

// isDueToSettle is for a slot whose import is over. It begins the comparison, and reports whether none is left to wait for.
func (t *target) isDueToSettle(slot uint16, now int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	k := &t.kept
	switch {
	case !k.others.Has(slot) || k.saves.Has(slot) || k.tooLarge.Has(slot):
		return false
	case k.unequal.Has(slot) && !k.comparing.Has(slot):
		k.comparing.Add(slot)
		t.owed.add(slot)
		t.kick.Notify()
	}
	return !k.unequal.Has(slot) && t.slots[copyFull].Has(slot) && (!k.lends.Has(slot) || (now >= k.lentUntil))
}

// settle names the keys of a slot. No change is taken from the log meanwhile, so a key that the walk misses comes afterwards.
func (t *target) settle(w *writer, slot uint16) {
	if t.s.eng.SlotStats(slot).Keys > maxFingerprints/2 {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.kept.tooLarge.Add(slot)
		return
	}

	list := w.b.scratch[:0]
	add := func(name []byte) { list = binary.BigEndian.AppendUint32(list, engine.Fingerprint(name)) }
	for at, done := uint64(0), false; !done; {
		at, done = t.s.eng.SlotKeys(slot, at, stepKeys, add)
	}
	w.b.scratch = list

	// A key that was created just now would keep an old copy, if its change is left out.
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.slots[copyFull].Has(slot) || !t.s.eng.Serving(slot) || (len(list) > maxFingerprints*fingerprintBytes) {
		return
	}

	w.b.add(recordSettle, slot, 0, list)
	w.n++
	t.kept.forget(slot)
	t.heat.settled.add(slot)
}

func (t *target) isEcho(slot uint16) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.skipsEcho(slot)
}

// purge adds that the keys of a prefix have gone. The receiver hears of each that the owner had.
func (w *writer) purge(slot uint16, scope []byte) {
	t := w.t
	t.mu.Lock()
	hasOthers := t.kept.others.Has(slot) || !t.slots[copyFills].Has(slot)
	t.mu.Unlock()

	w.n++
	if hasOthers {
		w.b.add(recordClear, slot, 0, scope)
		w.needsAnswer = true
		w.mostKeys = copyKeys // the receiver has to walk the slot
	}
}

// mayShorten tells whether a record is no change, and could undo a renewal that this node has yet to fetch from the receiver.
// That is so if it is from before the merge that has begun the slot's import, or if its value has come from another source.
func (t *target) mayShorten(tx *engine.Txn, r keylog.Record) bool {
	if (r.Flags&keylog.Outdates != 0) || (tx.Window() == 0) {
		return false
	}
	if r.Last < t.s.o.Histories.History(r.Slot).Writer.Since {
		return true
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	return (r.Flags&keylog.Fetched != 0) && t.skipsEcho(r.Slot) && !t.kept.hasAll.Has(r.Slot)
}

// evictsLoan tells whether a record would remove an entry that the receiver has lent, only because this node has no room for it.
func (t *target) evictsLoan(tx *engine.Txn, r keylog.Record) bool {
	if r.Flags&(keylog.ByClient|keylog.Flush) != 0 {
		return false
	}

	t.mu.Lock()
	lends := t.kept.lends.Has(r.Slot) && t.kept.others.Has(r.Slot)
	t.mu.Unlock()
	if !lends {
		return false
	}

	_, found := tx.Glance(tx.SelectName(r.Name))
	return !found
}
