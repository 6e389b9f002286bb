package transfer

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Dropped counts entries that are gone for a reason.
func (t *Transfer) Dropped(why handoff.Reason, entries int) {
	t.figures.dropped[why].Add(uint64(entries))
}

// reject counts an entry that arrived and is not stored, and notes it in the departure log.
func (t *Transfer) reject(slot uint16, key []byte, why handoff.Reason) {
	t.Dropped(why, 1)
	tx := t.eng.LockAny(slot)
	tx.Rejected(tx.SelectName(key), why.Cause())
	tx.Unlock()
}

// Serving implements Slots, as do the methods below.
func (t *Transfer) Serving(slot uint16) bool                 { return t.eng.Serving(slot) }
func (t *Transfer) Full() bool                               { return t.eng.Full() }
func (t *Transfer) Evicts() bool                             { return t.eng.Evicts() }
func (t *Transfer) SetServing(slot uint16, on bool)          { t.eng.SetServing(slot, on) }
func (t *Transfer) SetReplica(slot uint16, on bool)          { t.eng.SetReplica(slot, on) }
func (t *Transfer) Withhold(slot uint16, since int64)        { t.eng.Withhold(slot, since) }
func (t *Transfer) Doubt(slot uint16, before int64)          { t.eng.Doubt(slot, before) }
func (t *Transfer) TrimChanges(slot uint16, before int64)    { t.eng.TrimSlot(slot, before) }
func (t *Transfer) SetLent(slot uint16, on bool)             { t.eng.SetLent(slot, on) }
func (t *Transfer) Keys(slot uint16) int64                   { return t.eng.SlotStats(slot).Keys }
func (t *Transfer) AddChanges(slot uint16, c engine.Changes) { t.eng.AddChanges(slot, c) }

func (t *Transfer) Changed(slot uint16, take bool) engine.Changes {
	log := t.eng.Changes(slot, take)
	t.eng.FindRenewed(slot, log.Renewals)

	return log
}

func (t *Transfer) RecentPurges(more []engine.Purge) []engine.Purge {
	return t.eng.AddRecentPurges(more)
}

func (t *Transfer) DropSlot(slot uint16, why handoff.Reason) {
	t.Export(slot, handoff.Export{}) // first: whoever gives looks at the export under the hold of the slot
	t.closeWindow(slot)
	t.Dropped(why, t.eng.DropSlotFor(slot, why.Cause()))
}

func (t *Transfer) Remove(slot uint16, f reconcile.Filter, why handoff.Reason) {
	if f.IsZero() {
		return
	}
	t.forgetImports(slot)
	for _, w := range t.imports(slot) {
		w.filtering.Lock()
		w.filters = append(w.filters, f)
		w.filtering.Unlock()
	}
	if f.Copies {
		why = handoff.Redundant
	}
	var served [][]byte
	t.Dropped(why, t.eng.RemoveIf(slot, why.Cause(), func(db engine.DB, key []byte, fingerprint uint32) bool {
		rejected := f.RejectsKey(db, key, fingerprint)
		if rejected && f.ServedOld(fingerprint) {
			served = append(served, slices.Clone(dbkey.Name(db, key)))
		}
		return rejected
	}))
	for _, name := range served {
		t.outdated(slot, name)
	}
}

func (t *Transfer) Outdated(slot uint16) { t.outdated(slot, nil) }

func (t *Transfer) outdated(slot uint16, name []byte) {
	if t.o.OnOutdated != nil {
		t.o.OnOutdated(slot, name)
	}
}

func (t *Transfer) RemoveKeys(slot uint16, keys [][]byte) {
	for part := range slices.Chunk(keys, keysPerLock) {
		tx := t.eng.LockAny(slot)
		for _, k := range part {
			tx.Invalidate(tx.SelectName(k))
		}
		tx.Unlock()
	}
}

func (t *Transfer) Fade(slot uint16, since int64, from, to float64, why handoff.Reason) {
	if to >= 1 {
		t.closeWindow(slot)
	}
	t.Dropped(why, t.eng.RemoveOlder(slot, why.Cause(), since, from, to))
}

func (t *Transfer) Export(slot uint16, c handoff.Export) {
	if c != (handoff.Export{}) {
		t.beginExport(slot, c, nil)
	} else if tab := t.tables.Load(); tab != nil {
		if old := tab.exported[slot].Swap(nil); old != nil {
			t.endExport(old.Peer, slot)
			t.eng.SetReserve(slot, false)
		}
	}
}

func (t *Transfer) Taking(slot uint16) handoff.Export {
	if w := t.Window(slot); w != nil {
		return w.From
	}
	return handoff.Export{}
}

func (t *Transfer) Takes(slot uint16, from handoff.Export) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.takes(slot, from)
}

func (t *Transfer) Remainders(slot uint16) (out []reconcile.Remainder) {
	for _, w := range t.imports(slot) {
		out = append(out, w.remainders()...)
	}
	return out[:min(len(out), reconcile.MaxRemainders)]
}

// remainders are the holders whose entries one source has yet to bring.
func (w *Window) remainders() (out []reconcile.Remainder) {
	log := w.t.eng.Changes(w.slot, false)
	if log.Unlisted > w.opened || !w.t.eng.Window(w.slot).Open {
		return nil // nobody knows which of their entries are still good
	}

	since := reconcile.Filter{Changed: map[uint32]bool{}, OnlyIn: map[engine.DB]map[uint32]bool{}}
	for _, f := range log.FlushedDBs {
		if f.At >= w.opened {
			since.OnlyIn[f.DB] = nil
		}
	}
	for _, c := range log.Keys {
		if c.At >= w.listsFrom {
			since.Changed[c.Fingerprint] = true
		}
	}
	for _, r := range log.Renewals {
		if r.At >= w.listsFrom {
			since.Changed[r.Fingerprint] = true
		}
	}

	w.filtering.RLock()
	defer w.filtering.RUnlock()

	for _, r := range w.Remainders[max(0, len(w.Remainders)-reconcile.MaxRemainders):] {
		for _, f := range w.filters {
			r = r.Without(f)
		}
		out = append(out, r.Without(since))
	}

	return out
}
