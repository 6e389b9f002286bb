package engine

import (
	"encoding/binary"
	"testing"
)

// replayTrace returns the hit ratio in per cent and the mean number of keys.
func replayTrace(t *testing.T, keys []uint64, limit int64, policy string) (ratio, mean float64) {
	e, err := New(Options{MaxBytes: limit, Now: newClock().now, NoBackground: true, Policy: policy, Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	for slot := range Slots {
		e.SetServing(uint16(slot), true)
	}
	var key [8]byte
	var value [64]byte
	dst := make([]byte, 0, 64)
	hits, sum, n := 0, int64(0), int64(0)
	for i, k := range keys {
		binary.LittleEndian.PutUint64(key[:], k)
		slot := slotFor(int(k * 0x9e3779b97f4a7c15 >> 50))
		if _, _, err := e.Get(slot, key[:], dst); err == nil {
			hits++
		} else if err := e.Set(slot, key[:], value[:], 0); err != nil {
			t.Fatal(err)
		}
		if i%512 == 0 && e.Stats().Evicted > 0 {
			sum, n = sum+e.Stats().Keys, n+1
		}
	}
	return 100 * float64(hits) / float64(len(keys)), float64(sum) / float64(max(n, 1))
}

// atCapacity replays with the memory limit at which the engine holds capacity
// keys on average while it evicts.
func atCapacity(t *testing.T, keys []uint64, capacity int, policy string) (ratio, mean float64, limit int64) {
	limit = int64(capacity) * 90
	for range 6 {
		ratio, mean = replayTrace(t, keys, limit, policy)
		if mean == 0 || mean > 0.99*float64(capacity) && mean < 1.01*float64(capacity) {
			break
		}
		limit = int64(float64(limit) * float64(capacity) / mean)
	}
	return ratio, mean, limit
}
