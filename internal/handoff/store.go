package handoff

import (
	"maps"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/engine"
	"github.com/ringcache/ringcache/internal/lineage"
)

// Slots are the serving bits and contents of the node's slots. Transfer
// implements it; each call takes the slot's shard lock, so that a request that
// holds the lock has finished before a bit is cleared.
type Slots interface {
	Serving(slot uint16) bool
	SetServing(slot uint16, on bool)
	SetReplica(slot uint16, on bool) // its entries are evicted first
	Keys(slot uint16) int64          // entries

	// Changed and AddChanges read and extend the change log; see engine.Changes.
	Changed(slot uint16, take bool) engine.Changes
	AddChanges(slot uint16, c engine.Changes)

	// DropSlot removes the entries, and ends an export or a window of the slot.
	DropSlot(slot uint16, why Reason)
	// Remove removes the entries that f rejects, also those that the window has yet to bring.
	Remove(slot uint16, f lineage.Filter, why Reason)
	RemoveKeys(slot uint16, keys [][]byte)
	// Fade is engine.RemoveOlder; the last part ends the window.
	Fade(slot uint16, since int64, from, to float64)

	// Export lets the process c.Peer take the entries of a slot that is not served; zero: nobody.
	Export(slot uint16, c Export)
	LastGiven(to Peer) time.Time
	// OpenWindow lets the slot take entries from another process, instead of any before.
	OpenWindow(slot uint16, in Intake)
	// Taking is what the window of a slot takes from; zero if none is open.
	Taking(slot uint16) Export
	// Rests are the holders whose entries the window has yet to bring.
	Rests(slot uint16) []lineage.Rest
	// Decline lets c.Peer know that it need not keep its branch of the slot.
	Decline(slot uint16, c Export)
}

// Intake says what a window takes.
type Intake struct {
	From    Export
	Filter  lineage.Filter // of what must stay out
	Rests   []lineage.Rest // of the source, and those that it takes from in turn
	Replace bool           // what comes is likely to be newer than what is here
	InSync  bool           // the entries here are copies of the source's, which is to forget them
	Legacy  bool           // the source cannot repeat a batch
}

// Reason says why entries were dropped that had neither expired nor been evicted or deleted.
type Reason uint8

// The reasons; Explain has their meanings.
const (
	ChangedElsewhere Reason = iota
	Faded
	Unverified
	NotHandedOver
	NoRoom
	ForeignFile
	// Redundant entries are no loss: they are copies, or were replaced. They are not reported.
	Redundant
)

var reasons = [Redundant][2]string{
	{"changed_elsewhere", "their keys were changed on another node while the two were apart"},
	{"faded", "they may be out of date after a crash or a split; such entries are removed gradually, within ten minutes"},
	{"unverified", "their slots were changed on another node, which has no complete list of the changed keys"},
	{"not_handed_over", "the next owner of their slots did not take them: it is gone, came too late, or had newer content"},
	{"no_room", "they came from another node and were too large for this one, or its memory was full"},
	{"foreign_file", "the warm file belongs to another node or cluster"},
}

// Explain returns the name of a reason in figures and logs, and what it means.
func (r Reason) Explain() (name, text string) { return reasons[r][0], reasons[r][1] }

// Dropped counts entries that are gone for a reason.
func (t *Transfer) Dropped(why Reason, entries int) { t.figures.dropped[why].Add(uint64(entries)) }

// Serving implements Slots, as do the methods below.
func (t *Transfer) Serving(slot uint16) bool                      { return t.eng.Serving(slot) }
func (t *Transfer) SetServing(slot uint16, on bool)               { t.eng.SetServing(slot, on) }
func (t *Transfer) SetReplica(slot uint16, on bool)               { t.eng.SetReplica(slot, on) }
func (t *Transfer) Keys(slot uint16) int64                        { return t.eng.SlotStats(slot).Keys }
func (t *Transfer) Changed(slot uint16, take bool) engine.Changes { return t.eng.Changes(slot, take) }
func (t *Transfer) AddChanges(slot uint16, c engine.Changes)      { t.eng.AddChanges(slot, c) }

func (t *Transfer) DropSlot(slot uint16, why Reason) {
	t.Export(slot, Export{}) // first: whoever gives looks at the export under the hold of the slot
	t.closeWindow(slot)
	t.Dropped(why, t.eng.DropSlot(slot))
}

func (t *Transfer) Remove(slot uint16, f lineage.Filter, why Reason) {
	if f.IsZero() {
		return
	}
	if w := t.Window(slot); w != nil {
		w.mu.Lock()
		w.filters = append(w.filters, f)
		w.mu.Unlock()
	}
	if f.Only != nil {
		why = Redundant
	}
	t.Dropped(why, t.eng.RemoveIf(slot, f.Rejects))
}

func (t *Transfer) RemoveKeys(slot uint16, keys [][]byte) {
	for part := range slices.Chunk(keys, takeHold) {
		tx := t.eng.LockAny(slot)
		for _, k := range part {
			tx.Invalidate(k)
		}
		tx.Unlock()
	}
}

func (t *Transfer) Fade(slot uint16, since int64, from, to float64) {
	if to >= 1 {
		t.closeWindow(slot)
	}
	t.Dropped(Faded, t.eng.RemoveOlder(slot, since, from, to))
}

func (t *Transfer) Export(slot uint16, c Export) {
	if c != (Export{}) {
		t.giving(slot, c.Peer)
		t.table().exported[slot].Store(&c)
	} else if tab := t.tables.Load(); tab != nil {
		if old := tab.exported[slot].Swap(nil); old != nil {
			t.gave(old.Peer, slot)
		}
	}
}

func (t *Transfer) Taking(slot uint16) Export {
	if w := t.Window(slot); w != nil {
		return w.From
	}
	return Export{}
}

func (t *Transfer) Rests(slot uint16) (out []lineage.Rest) {
	w := t.Window(slot)
	if w == nil {
		return nil
	}
	log := t.eng.Changes(slot, false)
	if log.Unlisted > w.opened || !t.eng.Window(slot).Open {
		return nil // nobody knows which of their entries are still good
	}
	var changed []uint32
	for _, c := range log.Keys {
		if c.At >= w.opened {
			changed = append(changed, c.Print)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.filters {
		if f.Only != nil {
			return nil
		}
		changed = slices.AppendSeq(changed, maps.Keys(f.Changed))
	}
	for _, r := range w.Rests[max(0, len(w.Rests)-lineage.MaxRests):] {
		out = append(out, lineage.Rest{Holder: r.Holder, Changed: slices.Concat(r.Changed, changed)})
	}
	return out
}
