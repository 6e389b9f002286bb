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
