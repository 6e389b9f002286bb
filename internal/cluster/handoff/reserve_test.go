package handoff

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// exportEnds notes whether a slot was a replica already each time that its export ended.
type exportEnds struct {
	*copySlots
	asReplica []bool
}

func (s *exportEnds) Export(slot uint16, _ Export) { s.asReplica = append(s.asReplica, s.spare[slot]) }

func TestAReserveRefusedCopiesWhileItsExportEnded(t *testing.T) {
	slots := &exportEnds{copySlots: newCopySlots(1)}
	b := NewBarrier(Peer{nodeID(0), 1}, slots, 1, func() time.Time { return time.Unix(1, 0) })
	b.enter(0, Parked)
	b.enter(0, Exported)
	b.reserve(0, Peer{nodeID(1), 1}, false)

	var exported exportedSlot
	exported.Entries = 1
	b.dropEntries(&exported)

	if len(slots.asReplica) != 1 || !slots.asReplica[0] {
		t.Errorf("the slot was a replica when its export ended: %v, want [true]", slots.asReplica)
	}
}

// A taker that is back before the takeover goes on with its import. Refused, it would settle the reserve
// with only the keys that it had.
func TestReserveStaysExportedWhileItsTakerIsAway(t *testing.T) {
	taker := Peer{nodeID(1), 1}
	slots := &exportEnds{copySlots: newCopySlots(1)}
	b := NewBarrier(Peer{nodeID(0), 1}, slots, 1, func() time.Time { return time.Unix(1, 0) })
	b.Adopt(targets([]int{0, 1, 2}, []int{1}))

	exported := exportedSlot{Export: Export{taker, 5}}
	exported.Entries = 1
	b.enter(0, Parked)
	b.enter(0, Exported)
	b.reserve(0, taker, false)
	b.exported[0] = exported

	b.Adopt(targets([]int{0, 2}, []int{0}))
	if b.exported[0].passed || (len(slots.asReplica) > 0) {
		t.Errorf("the export has ended before the takeover: %+v", b.exported[0])
	}
}

// This node froze before it could open a slot that it had served earlier, and the giver's reserve took its place. With
// that on record, the branch would give way to itself at its next move.
func TestKeptCopiesOfThisNodeBecomeItsOwnBranch(t *testing.T) {
	self := Peer{nodeID(0), 1}
	giver := Peer{nodeID(1), 1}
	b := NewBarrier(self, newCopySlots(1), 1, func() time.Time { return time.Unix(100, 0) })
	b.Adopt(targets([]int{0, 1}, []int{1}))
	b.stamps[0] = 3

	takeover := reconcile.Gap{Holder: reconcile.Term{Process: self.Process(), Ask: 4}, At: 90_000, Copied: true}
	history := reconcile.History{Born: 90_000, Gaps: []reconcile.Gap{takeover}}.HeldBy(reconcile.Term{Process: giver.Process(), Ask: 1})
	part := reconcile.Part{Branch: reconcile.Branch{History: history, Entries: 9, Live: true}}
	b.unmerged = map[uint16]unmergedSlot{0: {parts: []reported{{Part: part, from: Export{giver, 5}}}}}
	b.lastAsk = 5
	b.merge(0, b.blankHistory())

	next := b.branch(0, false)
	next.Entries = 9
	if _, results := reconcile.Merge(200_000, []reconcile.Branch{next}, nil); results[0].Drop || !results[0].IsZero() {
		t.Errorf("the next owner drops entries: %+v", results[0])
	}
}
