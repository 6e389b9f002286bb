// Package absence owns the record of absent members: who is away, since when and why, who has replaced it, and whether
// it was dismissed. The status, the findings, CLUSTER NODES, the quotas and the replicas all read it.
//
// It never decides who serves, or how long to wait: each reader has its own time limit. Any goroutine may use a Record.
package absence

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Reason says why a member is absent.
type Reason uint8

const (
	// Unseen is a member that this process knows only from its file or from another member.
	Unseen Reason = iota
	// Partial is a member that is in the View without its whole share: it drains, returns, or has weight 0.
	Partial
	// Stopped is a member that has left in good order, and may be started again.
	Stopped
	// Crashed is a member that was taken for dead.
	Crashed
	// Removed is a member that an operator has drained for good.
	Removed
)

// ReasonOf reads the event of a departure.
func ReasonOf(e event.Event) Reason {
	switch {
	case e.Cause == event.CauseOrder:
		return Removed
	case e.Code == event.Dead:
		return Crashed
	}

	return Stopped
}

// Entry is one absence.
type Entry struct {
	ID   string
	Addr string
	// Since is when it got its present Reason.
	Since  time.Time
	Reason Reason
	// ReplacedBy is the ID of the member that has taken its place, or "".
	ReplacedBy string
	// Forgotten is set when an operator says that it will not return.
	Forgotten bool
	// Unlisted is set while discovery takes its stop for a scale-in. That is a guess, so it only ends warnings.
	Unlisted bool

	// The other fields are zero in a List that was made of events.

	// Member is its entry in the last View that had it.
	Member topology.Member
	// Seat is the weight for which the others hold slots. It passes to a replacement, and is 0 if it never had its share.
	Seat float64
	// Served is set if it has been beyond joining, so that clients may know its address.
	Served bool
	// Silent is set by NoteSilent.
	Silent bool
}

// IsVacant tells whether it is out of the View, and nobody has taken its place.
func (e Entry) IsVacant() bool { return e.Reason != Partial && e.ReplacedBy == "" }

// IsDismissed tells whether an operator has said that it is gone for good.
func (e Entry) IsDismissed() bool { return e.Forgotten || e.Reason == Removed }

// MayReturn tells whether it was seen to go, and has been neither replaced nor dismissed.
func (e Entry) MayReturn() bool { return e.IsVacant() && e.Reason != Unseen && !e.IsDismissed() }

// HasShare tells whether a member owns all that its weight gives it. Weight 0 is an absence too: a node takes it
// by steady-after, and operators give it for maintenance.
func HasShare(m *topology.Member) bool {
	return m.State == topology.Active && m.Weight > 0 && !(m.Weighing() && m.OldWeight == 0)
}
