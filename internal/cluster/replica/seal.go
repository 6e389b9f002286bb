package replica

import (
	"context"
	"encoding/binary"
)

// Seal follows a Flush that has succeeded. It tells the receivers that their copies of some slots lack no change,
// and waits until they have heard. births has the time before which no entry of each slot was written.
func (s *Streams) Seal(ctx context.Context, births map[uint16]int64) {
	targets := s.all()
	if len(targets) == 0 {
		return
	}
	for _, t := range targets {
		t.queueSeals(births)
	}
	s.await(ctx, allReached)
}

func (t *target) queueSeals(births map[uint16]int64) {
	now := t.s.eng.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	// Of these, no copy is older than its entry once the queue is empty.
	complete := t.slots[copyFills].Without(t.partial).Without(t.unsettled).Without(t.overflow.pendingSlots())
	for slot, born := range births {
		if complete.Has(slot) {
			t.queue.add(&change{kind: recordSeal, slot: slot, key: binary.BigEndian.AppendUint64(nil, uint64(born)), at: now})
		}
	}
}

// seal adds a seal that was queued. Clocks differ, so the birth travels as an age, and rather too high.
func (w *writer) seal(c change) {
	if w.t.seals {
		born := int64(binary.BigEndian.Uint64(c.key))
		w.b.add(recordSeal, c.slot, max(w.t.s.eng.Now()-born, 0)+copyMargin+w.t.way)
	}
}
