package transfer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// The member's clock is 40 s behind. At 100 s it has answered within 2 ms, and the next question leaves at 110 s.
func TestAQuickAnswerDatesASlowOne(t *testing.T) {
	for _, tc := range []struct {
		name                string
		its, received, want int64
	}{
		{"the question has waited", 78_000, 118_001, 117_981},
		{"the answer has waited", 70_001, 118_000, 110_000},
		{"its clock was set ahead", 90_000, 118_000, 110_000},
		{"its clock was set back", 50_000, 118_000, 110_000},
	} {
		var o offsets
		o.localTime(topology.NodeID{1}, 60_001, 100_000, 100_002)

		if got := o.localTime(topology.NodeID{1}, tc.its, 110_000, tc.received); got != tc.want {
			t.Errorf("%s: %d, want %d", tc.name, got, tc.want)
		}
		if got := o.localTime(topology.NodeID{2}, tc.its, 110_000, tc.received); got != 110_000 {
			t.Errorf("%s: %d for another member, want the time of the question", tc.name, got)
		}
	}
}

func TestATTLNeitherGrowsNorShrinksWhileItsBatchIsHeldUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		defer p.close()

		const rounding = 10 // ms

		now := time.Now().UnixMilli()
		want := now + time.Minute.Milliseconds()
		p.taker.NoteClock(p.from.Peer.ID, now, now, now)
		p.set("key", "value", time.Minute)
		p.batch = 2 * time.Second
		p.begin()
		p.taker.SetPaused(false)
		time.Sleep(10 * time.Second)

		tx := p.taker.eng.LockAny(p.slot)
		defer tx.Unlock()

		got, found := tx.Peek([]byte("key"))
		if !found || (got.Deadline > want) || (got.Deadline < want-rounding) {
			t.Errorf("found: %v, with a deadline that is %d ms too early; want 0 to %d", found, want-got.Deadline, rounding)
		}
	})
}
