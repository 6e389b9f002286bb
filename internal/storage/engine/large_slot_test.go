package engine

import (
	"strconv"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// largeSlot returns an engine with so many keys in slot 0, which it does not serve.
func largeSlot(tb testing.TB, keys int) *Engine {
	tb.Helper()

	e, err := New(Options{MaxBytes: 1 << 30, NoBackground: true, Sharding: ring.Unsharded, Now: func() int64 { return 1 }})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { e.Close() })

	e.SetServing(0, true)
	value := make([]byte, 100)
	for i := range keys {
		e.Set(0, []byte("row:"+strconv.Itoa(i)), value, 0)
	}
	e.SetServing(0, false)

	return e
}

// Pages join while their keys go, so the walk meets pages that begin before its position.
func TestWalkByPagesMeetsEveryKey(t *testing.T) {
	slowUnderRace(t)
	const keys = 2 * LargeSlot
	e := largeSlot(t, keys)

	met := map[string]bool{}
	spared := 0
	removed := e.RemoveIf(0, 0, func(_ DB, key []byte, fingerprint uint32) bool {
		stays := fingerprint%100 == 0
		if stays && !met[string(key)] {
			spared++
		}
		met[string(key)] = true

		return !stays
	})

	if left := e.SlotStats(0).Keys; (len(met) != keys) || (left != int64(spared)) || (removed != keys-spared) {
		t.Errorf("of %d keys, %d were met, %d spared and %d removed, and %d are left", keys, len(met), spared, removed, left)
	}
}

func TestLargeSlotIsDroppedWhole(t *testing.T) {
	slowUnderRace(t)
	e := largeSlot(t, 2*LargeSlot)

	if dropped := e.DropSlot(0); (dropped != 2*LargeSlot) || (e.SlotStats(0).Keys != 0) {
		t.Errorf("%d keys were dropped, and %d are left", dropped, e.SlotStats(0).Keys)
	}
}

// A merge makes this walk while nobody serves the slot.
func BenchmarkRemovalFromALargeSlot(b *testing.B) {
	const keys = 3_000_000
	e := largeSlot(b, keys)

	changed := map[uint32]bool{}
	for i := range 300 {
		changed[Fingerprint([]byte("absent:"+strconv.Itoa(i)))] = true
	}

	for b.Loop() {
		e.RemoveIf(0, 0, func(_ DB, _ []byte, fingerprint uint32) bool { return changed[fingerprint] })
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*keys), "ns/key")
}
