package sleepclock

import (
	"testing"
	"time"
)

// machine has the three clocks of a kernel.
type machine struct {
	reading
	boot time.Duration
}

func (m *machine) run(d time.Duration) {
	m.monotonic += d
	m.suspend(d)
}

func (m *machine) suspend(d time.Duration) {
	m.wall += d
	m.boot += d
}

func TestClockCountsASuspendAtOnceAndNeverGoesBack(t *testing.T) {
	for name, tt := range map[string]struct {
		boot       time.Duration
		setForward time.Duration // what an hour that is added to the wall clock counts as
	}{
		"the kernel counts from boot": {boot: time.Minute},
		"it does not":                 {setForward: time.Hour},
	} {
		m := &machine{boot: tt.boot}
		c := &Clock{boot: tt.boot, read: func() reading { return m.reading }, sinceBoot: func() time.Duration { return m.boot }}

		var want time.Duration
		passed := func(what string, d time.Duration) {
			t.Helper()
			want += d
			if got := c.Millis(); got != want.Milliseconds() {
				t.Errorf("%s: after %s the clock shows %d ms, want %d", name, what, got, want.Milliseconds())
			}
		}

		m.run(time.Second)
		passed("a second", time.Second)
		m.suspend(time.Hour)
		passed("a suspend", time.Hour)
		m.wall -= 2 * time.Hour
		passed("a step back", 0)
		m.suspend(5 * time.Millisecond)
		passed("a short suspend", 5*time.Millisecond)
		m.wall += time.Hour
		passed("a step forward", tt.setForward)
		m.run(time.Second)
		passed("another second", time.Second)
	}
}

func TestClockShowsThePresentWithoutAllocating(t *testing.T) {
	before := time.Now().Add(-time.Second).UnixMilli()
	c := Start()
	if got := c.Millis(); (got < before) || (got > time.Now().Add(time.Second).UnixMilli()) {
		t.Errorf("the clock shows %d ms, want about %d", got, before+1000)
	}

	if n := testing.AllocsPerRun(100, func() { c.Millis() }); n != 0 {
		t.Errorf("a reading allocates %v times, want 0", n)
	}
}
