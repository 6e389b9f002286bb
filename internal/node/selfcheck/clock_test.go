package selfcheck

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestClock: the clock follows the monotonic clock; what the machine
// slept is added and never taken back.
func TestClock(t *testing.T) {
	c := NewClock(nil)
	before := c.Millis()
	c.boot -= int64(time.Hour) // as if the boot-time clock had gone on for an hour more
	c.Refresh()
	if moved := c.Millis() - before; c.boot != 0 && (moved < 3_599_990 || moved > 3_660_000) {
		t.Errorf("after an hour of suspension the clock has moved by %d ms", moved)
	}
	c.boot += int64(time.Hour)
	now := c.Millis()
	c.Refresh()
	if c.Millis() < now {
		t.Error("the clock went back")
	}
}

func TestTicksGoWithAnotherTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // it begins at a full second
		c := NewClock(nil)
		c.TickWith(time.Now().Add(-270 * time.Millisecond))
		<-time.After(50 * time.Millisecond)
		for period, want := range map[time.Duration]time.Duration{checkTick: 80, 2 * checkTick: 180, time.Second: 980} {
			if got := c.ToNextTick(period); got != want*time.Millisecond {
				t.Errorf("the next tick of %s is in %s, want %d ms", period, got, want)
			}
		}
	})
}
