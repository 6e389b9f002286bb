package handoff

import (
	"reflect"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

func TestEverySlotHadItsOwnCopyOfOneHistory(t *testing.T) {
	const slots = 1000
	b := &Barrier{history: make([]*reconcile.History, slots), copies: newCopies(slots)}
	distinct := map[*reconcile.History]bool{}

	for slot := uint16(0); slot < slots; slot += 3 {
		h := &reconcile.History{Born: 1, Terms: []reconcile.Term{{Process: uint64(slot % 2)}}, Saved: int64(slot / 500)}
		b.setHistory(slot, h)
		if !reflect.DeepEqual(b.history[slot], h) {
			t.Fatalf("slot %d has %+v, want %+v", slot, b.history[slot], h)
		}
		distinct[b.history[slot]] = true
	}

	if len(distinct) != 4 {
		t.Errorf("%d histories are kept for 4 different ones", len(distinct))
	}
}
