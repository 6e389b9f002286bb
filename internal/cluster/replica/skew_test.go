package replica

import (
	"math"
	"testing"
)

func TestBatchThatWasHeldUpIsNoOtherClock(t *testing.T) {
	in := inbound{best: math.MaxInt64}
	in.late(1001, &Batch{Sent: 1000})

	later := 2 * bestFor.Milliseconds()
	in.late(later+20_000, &Batch{Sent: later})
	if skew := in.skew(); skew != 1 {
		t.Errorf("the clocks seem to differ by %d ms", skew)
	}
}
