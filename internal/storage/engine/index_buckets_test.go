package engine

import "testing"

// headersRead is how many records a walk of the slot has to look at.
func headersRead(e *Engine, slot uint16) (n int) {
	s, _ := e.at(slot)
	s.mu.Lock()
	defer s.unlock()

	if g, _, ok := s.pageFor(slot, 0); ok {
		g.eachLoc(s.beginWalk(g, slot), func(loc) { n++ })
	}

	return n
}

func TestWalkOfASmallSlotReadItsWholePage(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 16 << 20, Shards: 4})

	// Most keys are evicted again, so each slot has been in many buckets.
	for i := range 400_000 {
		mustSet(t, e, slotFor(i), keyFor(i), make([]byte, 400), 0)
	}

	for slot := range uint16(Slots) {
		keys := int(e.SlotStats(slot).Keys)
		if read, most := headersRead(e, slot), (keys+keys/2+3)*ways; read > most {
			t.Fatalf("slot %d has %d keys, and a walk reads %d records", slot, keys, read)
		}
	}
}

func BenchmarkWalkOfSmallSlots(b *testing.B) {
	e, _ := newTest(b, Options{MaxBytes: 256 << 20, Shards: 16})
	for i := range 60_000 {
		mustSet(b, e, slotFor(i), keyFor(i), make([]byte, 4000), 0)
	}

	for i := 0; b.Loop(); i++ {
		e.HottestFirst(slotFor(i), func([]byte, Item) bool { return false })
	}
}
