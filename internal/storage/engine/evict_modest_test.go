package engine

import "testing"

// With these seeds, the write that takes the last replica entry aims at a long segment, and the oldest
// ones are short.
func TestLastReplicaEntryTakesSeveralServedSegmentsAlong(t *testing.T) {
	oneGoroutine(t)
	const limit = 4 << 20
	value := make([]byte, 200)

	for _, seed := range []uint64{163, 185} {
		e, _ := newHalves(t, Options{MaxBytes: limit, Seed: seed})
		for i := range limit / 700 {
			if err := setReplica(e, upper(i), keyFor(i), value, 0); err != nil {
				t.Fatal(err)
			}
		}

		stored := 0
		for ; e.hasReplicas.Load() > 0; stored++ {
			mustSet(t, e, lower(stored), keyFor(stored), value, 0)
		}

		if lost := int64(stored) - e.Stats().ServedKeys; lost > lastSegment {
			t.Errorf("seed %d: one write has evicted %d served keys", seed, lost)
		}
	}
}
