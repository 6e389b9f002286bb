package protect

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/protection"
)

func TestANewStampedeDoesNotLookSmallerThanAnOldOne(t *testing.T) {
	const now = 600_000
	for _, lasted := range []int64{30_000, now} {
		var episodes []episode
		for at := now - lasted; at < now; at += 5000 {
			episodes = append(episodes, episode{began: at + 1, missed: at + 1, stored: at + 50, misses: 17, first: 1,
				conduct: conduct{reads: 17, stores: 17}})
		}
		if got := ratesOf(episodes, 0, now, protection.Rule{}).Loads; got < 160 || got > 210 {
			t.Errorf("17 loads every 5 s for %d ms: %.0f a minute, want about 204", lasted, got)
		}
	}
}

func TestAPauseBeforeARuleDoesNotShrinkWhatItCures(t *testing.T) {
	var episodes []episode
	for at := int64(1); at < 30_000; at += 5000 {
		episodes = append(episodes, episode{began: at, missed: at, stored: at + 50, misses: 17, first: 1,
			conduct: conduct{reads: 17, stores: 17}})
	}
	if got := ratesOf(episodes, 1, endOf(episodes, time.Minute.Milliseconds()), protection.Rule{}).Loads; got != 204 {
		t.Errorf("%.0f loads a minute, want 204", got)
	}
}
