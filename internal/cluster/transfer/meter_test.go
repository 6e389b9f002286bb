package transfer

import (
	"testing"
	"time"
)

func TestTheRateOfAYoungTransferWasFarAboveItsLimit(t *testing.T) {
	var m meter
	now := time.Unix(1, 0)
	for batch := range 150 {
		m.add(100, now)
		rate := m.of(now.Add(400 * time.Microsecond))
		if rate > FloorRate || batch >= 10 && rate < 0.99*FloorRate {
			t.Fatalf("%.0f keys/s after batch %d", rate, batch)
		}
		now = now.Add(paceSlice)
	}
}
