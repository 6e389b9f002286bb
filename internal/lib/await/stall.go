package await

import (
	"sync/atomic"
	"time"
)

// stallLooks is how often the steps are looked at within the limit of a stall.
const stallLooks = 10

// UnlessStalled waits until done is closed, however long that takes. It gives up and returns false
// once steps has not changed for the limit.
func UnlessStalled(done <-chan struct{}, steps *atomic.Int64, limit time.Duration) bool {
	ticker := time.NewTicker(limit / stallLooks)
	defer ticker.Stop()

	// Looks are counted, not time, so that a frozen process gets to go on with its work.
	seen := steps.Load()
	for idle := 0; idle < stallLooks; {
		select {
		case <-done:
			return true
		case <-ticker.C:
			idle++
		}

		if now := steps.Load(); now != seen {
			seen = now
			idle = 0
		}
	}

	return false
}
