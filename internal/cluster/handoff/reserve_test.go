package handoff

import (
	"testing"
	"time"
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
