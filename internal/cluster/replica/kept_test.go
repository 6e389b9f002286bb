package replica

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

func TestHolderThatSeemedToHaveAllGetsWhatItLacks(t *testing.T) {
	const slot = 5

	withStream(t, func(t *testing.T, s *streamTest) {
		s.write(slot, "evicted", "v")
		s.plan()
		s.wait(1)

		s.run.With(func(b *handoff.Barrier) { b.Settle(s.owner, slot, func(uint32) bool { return false }) })
		s.write(slot, "kept", "v")
		s.wait(1)
		if hasKey(s.to, slot, "evicted") {
			t.Fatal("the holder lacks nothing")
		}

		s.plant(slot, "only there") // so that the numbers of keys are equal
		s.reopen(slot, handoff.Holder{HasAll: true})
		time.Sleep(500 * time.Millisecond)

		s.same()
	})
}

// Its entries may be outdated by whoever has served it in this node's place.
func TestSlotThatWaitsForItsMergeIsNotBegun(t *testing.T) {
	const slot = 5

	withStream(t, func(t *testing.T, s *streamTest) {
		s.write(slot, "k", "v")
		s.planBelow(slot + 1)
		time.Sleep(time.Second)

		s.setFault(func(b *Batch) (before, after error) {
			if hasRecord(b, recordBegin) {
				t.Error("a slot that is not served has begun")
			}
			return nil, nil
		})
		s.from.SetServing(slot, false)
		s.resync(slot)
		time.Sleep(2 * time.Second)
	})
}
