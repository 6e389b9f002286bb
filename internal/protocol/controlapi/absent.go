package controlapi

import (
	"fmt"
	"time"
)

// A node that gets SIGTERM does not know whether it will be started again, so whoever waits for the
// cluster has to guess. These are the times of that guess.
const (
	// ReturnWithin is how long after it went a member is expected back, by default.
	ReturnWithin = 30 * time.Second
	// startWithin is how long a process takes to open its port. A wait may follow its start at once.
	startWithin = 5 * time.Second
)

// Absent is a member that went within the last hour and may come back: it is not a member again, was
// not removed by DRAIN or FORGET, and no new node has taken its place.
type Absent struct {
	ID      string `json:"id"`
	Addr    string `json:"addr"`
	AgoMS   int64  `json:"ago_ms"`
	Running bool   `json:"running"` // a node of this cluster answers at its address, and has not joined
	// Unlisted says that discovery has dropped it, as in a scale-in. Nobody is warned of it then.
	Unlisted bool `json:"unlisted"`
}

// Ago is for how long the member has been gone, to the second.
func (a *Absent) Ago() time.Duration {
	return (time.Duration(a.AgoMS) * time.Millisecond).Round(time.Second)
}

// Patience is how long to wait for absent members.
type Patience struct {
	Absence time.Duration // for one that is not running, from when it went; 0: for none at all
	Most    time.Duration // if not 0, for one that is not running, from when the wait began
}

// Awaits names an absent member that is worth waiting for, after some time of waiting; "" if there is none.
func (p Patience) Awaits(absent []Absent, waited time.Duration) (why string) {
	for _, a := range absent {
		switch {
		case p.Absence == 0:
		case a.Running:
			return a.Addr + " is running but has not joined"
		case p.Most != 0 && waited >= p.Most:
		case a.AgoMS < p.Absence.Milliseconds() || waited < min(startWithin, p.Absence):
			return fmt.Sprintf("%s went %v ago and has not come back", a.Addr, a.Ago())
		}
	}
	return ""
}
