package transfer

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/keylog"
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
func (t *Transfer) Serving(slot uint16) bool                  { return t.eng.Serving(slot) }
func (t *Transfer) Full() bool                                { return t.eng.Full() }
func (t *Transfer) Evicts() bool                              { return t.eng.Evicts() }
func (t *Transfer) SetServing(slot uint16, on bool)           { t.eng.SetServing(slot, on) }
func (t *Transfer) Withhold(slot uint16, since engine.Stamp)  { t.eng.Withhold(slot, since) }
func (t *Transfer) Doubt(slot uint16, before engine.Stamp)    { t.eng.Doubt(slot, before) }
func (t *Transfer) SetLent(slot uint16, on bool)              { t.eng.SetLent(slot, on) }
func (t *Transfer) Keys(slot uint16) int64                    { return t.eng.SlotStats(slot).Keys }
func (t *Transfer) Stamps() *keylog.Clock                     { return t.eng.Stamps() }
func (t *Transfer) AddChanges(slot uint16, c changes.Changes) { t.eng.AddChanges(slot, c) }
func (t *Transfer) RedateChanges(jump int64)                  { t.eng.RedateChanges(jump) }
func (t *Transfer) Importing(slot uint16) bool                { return t.Window(slot) != nil }
func (t *Transfer) Outdated(slot uint16)                      { t.outdated(slot, nil) }

func (t *Transfer) Changed(slot uint16, take bool) changes.Changes { return t.eng.Changes(slot, take) }

func (t *Transfer) RecentPurges(more []engine.Purge) []engine.Purge {
	return t.eng.AddRecentPurges(more)
}

func (t *Transfer) Rank(slot uint16, was, next handoff.Rank) {
	// A stream may be writing, so the slot takes copies all the while.
	switch next {
	case handoff.AsCopy:
		t.eng.SetReplica(slot, true)
	case handoff.AsReserve:
		t.eng.SetReserve(slot, true)
	case handoff.AsOwn:
		t.eng.SetReplica(slot, false)
	}

	if was == handoff.AsReserve {
		t.eng.SetReserve(slot, false)
	}
}

func (t *Transfer) DropSlot(slot uint16, why handoff.Reason) {
	t.EndExport(slot) // first: whoever gives looks at the export under the hold of the slot
	t.closeWindow(slot)
	t.Dropped(why, t.eng.DropSlotFor(slot, why.Cause()))
}

func (t *Transfer) Remove(slot uint16, judge *changes.Judge, why handoff.Reason, served bool) {
	if !judge.OutdatesAny() {
		return
	}

	var old [][]byte
	t.Dropped(why, t.eng.RemoveIf(slot, why.Cause(), func(db engine.DB, key []byte, _ uint32) bool {
		outdated := engine.VerdictOf(judge, db, key).Outdated
		if outdated && served {
			old = append(old, slices.Clone(dbkey.Name(db, key)))
		}
		return outdated
	}))

	for _, name := range old {
		t.outdated(slot, name)
	}
}

func (t *Transfer) KeepOnly(slot uint16, wanted func(fingerprint uint32) bool) {
	t.eng.RemoveIf(slot, handoff.Redundant.Cause(), func(_ engine.DB, _ []byte, fingerprint uint32) bool { return !wanted(fingerprint) })
}

func (t *Transfer) outdated(slot uint16, name []byte) {
	if t.o.OnOutdated != nil {
		t.o.OnOutdated(slot, name)
	}
}

func (t *Transfer) Fade(slot uint16, since engine.Stamp, from, to float64, why handoff.Reason) {
	if to >= 1 {
		t.closeWindow(slot)
	}
	t.Dropped(why, t.eng.RemoveOlder(slot, why.Cause(), since, from, to))
}

func (t *Transfer) Takes(slot uint16, from handoff.Export) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.takes(slot, from)
}
