package controlapi

import (
	"testing"
	"time"
)

func TestHowLongAnAbsentMemberIsAwaited(t *testing.T) {
	usual := Patience{Absence: ReturnWithin, Most: 10 * time.Second}
	for name, c := range map[string]struct {
		patience Patience
		absent   Absent
		waited   time.Duration
		want     bool
	}{
		"it has just gone":              {usual, Absent{AgoMS: 9000}, 9 * time.Second, true},
		"the timeout is near":           {usual, Absent{AgoMS: 10_000}, 10 * time.Second, false},
		"it may just have started":      {usual, Absent{AgoMS: 600_000}, time.Second, true},
		"it is gone for good":           {usual, Absent{AgoMS: 600_000}, 6 * time.Second, false},
		"it is slow to join":            {usual, Absent{AgoMS: 600_000, Running: true}, time.Minute, true},
		"the operator waits longer":     {Patience{Absence: time.Hour}, Absent{AgoMS: 600_000}, time.Minute, true},
		"the operator waits for nobody": {Patience{}, Absent{Running: true}, 0, false},
	} {
		if why := c.patience.Awaits([]Absent{c.absent}, c.waited); (why != "") != c.want {
			t.Errorf("%s: %q", name, why)
		}
	}
}
