package engine

import (
	"fmt"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// Slots share pages at the owner, and others at the successor. Slot 3 has several of its own.
func TestHeatMapsOfManySlotsAtOnce(t *testing.T) {
	const slots, large = 200, 3
	clock := newClock()
	var engines [2]*Engine
	for i, shards := range []int{4, 16} {
		e, err := New(Options{MaxBytes: 32 << 20, Shards: shards, Now: clock.now, NoBackground: true})
		if err != nil {
			t.Fatal(err)
		}
		defer e.Close()
		engines[i] = e
	}
	owner, successor := engines[0], engines[1]
	eachKey := func(fn func(slot uint16, key []byte, reads int)) {
		for i := range 6000 {
			slot := uint16(i % slots)
			if i >= 4000 {
				slot = large
			}
			fn(slot, fmt.Append(nil, "key", i), i%7%4)
		}
	}
	eachKey(func(slot uint16, key []byte, reads int) {
		for _, e := range engines {
			e.SetServing(slot, true)
			if err := e.Set(slot, key, key, 0); err != nil {
				t.Fatal(err)
			}
		}
		for range reads {
			_, _, _ = owner.Get(slot, key, nil)
		}
	})
	var maps []HeatMap
	for slot := uint16(slots + 10); slot > 0; slot-- { // some are empty
		successor.SetServing(slot, false)
		successor.SetReplica(slot, true)
		if slot%5 != 0 {
			maps = append(maps, HeatMap{Slot: slot})
		}
	}
	owner.FillHeatMaps(maps)
	successor.ApplyHeatMaps(maps)
	eachKey(func(slot uint16, key []byte, reads int) {
		want := rank.Unread
		if reads > 0 && slot%5 != 0 {
			want = rank.Proven + reads
		}
		tx := successor.LockAny(slot)
		defer tx.Unlock()
		if got := tx.Heat(key).Level(); got != want {
			t.Fatalf("%s in slot %d has level %d, want %d", key, slot, got, want)
		}
	})
}
