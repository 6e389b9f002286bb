package engine

import "testing"

func TestFullNodeWithATTLPolicyThrowsLoadsAway(t *testing.T) {
	slowUnderRace(t)
	for _, policy := range []string{"ttl", "volatile-ttl"} {
		e, c := newTest(t, Options{MaxBytes: 1 << 20, Shards: 4, Policy: policy, Seed: 1, Lease: func(v []byte) bool { return len(v) == 5 }})
		for i := range 2000 {
			mustSet(t, e, slotFor(i), keyFor(i), make([]byte, 900), c.in(60_000))
		}
		const first, atOnce = 10_000, 20
		lost := 0
		for i := first; i < first+400; i++ {
			mustSet(t, e, slotFor(i+atOnce), keyFor(i+atOnce), []byte("lease"), c.in(3000))
			if i >= first+atOnce && !has(e, slotFor(i), keyFor(i)) {
				lost++
			}
			mustSet(t, e, slotFor(i), keyFor(i), make([]byte, 900), c.in(3_600_000))
		}
		if lost > 0 {
			t.Errorf("%s: %d of 380 leases were evicted", policy, lost)
		}
		for i := range 60_000 { // nothing but leases: they must still make room for each other
			mustSet(t, e, slotFor(i), keyFor(i), []byte("lease"), c.in(3000))
		}
	}
}
