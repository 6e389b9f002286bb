package replacement

import (
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
)

// The machine takes a cut to end with the first answer of any peer. A reader that counts absences needs a coarser
// measure, or it would count a node that hears a single member as present: the time in which most members are suspected.

type suspicion struct {
	stood atomic.Int64 // ns of standstills that EndedAbsence has yet to report
	began time.Time    // since when most members are suspected; zero if they are not
}

// EndedAbsence returns the start of a standstill, or of a suspicion of most members that lasted atLeast, if that has ended
// since the last call. One goroutine calls it and SuspectsMost, after every change of the members' health.
func (w *Watch) EndedAbsence(atLeast time.Duration) (since time.Time, ended bool) {
	s := &w.suspicion
	now := w.now()
	if stood := time.Duration(s.stood.Swap(0)); stood > 0 {
		return now.Add(-stood), true
	}

	v, members := w.p.Published()
	since = s.began
	if 2*count(members, membership.Suspect) <= v.Len() {
		s.began = time.Time{}
		return since, !since.IsZero() && (now.Sub(since) >= atLeast)
	}

	if since.IsZero() {
		s.began = now
	}

	return since, false
}

// SuspectsMost tells whether the last call of EndedAbsence has found such a suspicion going on.
func (w *Watch) SuspectsMost() bool { return !w.suspicion.began.IsZero() }
