package simulator

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// A node that stops for a restart is out from its handover on: it lends its entries, and hears of no change to them.
// If their taker fails before it has sent them to a new replica, two machines are out at once. That is another kind of
// fault, so the sessions that it costs are counted apart. Old values are findings all the same, and so is any other loss.

const lostWithTwoOut = "sessions lost with two machines out"

// sessionsOf returns those that a machine serves.
func (x *stumbling) sessionsOf(m *machine) []*session {
	running := x.w.responsive([]string{m.name})

	return slices.DeleteFunc(slices.Clone(x.app.sessions), func(s *session) bool {
		return (len(running) == 0) || !running[0].node.Serving(ring.SlotString(s.name))
	})
}

// exposeLent marks the sessions that a stopping node has given up for a taker, which is about to fail without their replicas.
func (x *stumbling) exposeLent(taker *process) {
	kept := x.sessionsOf(x.mover)

	x.w.mu.Lock()
	defer x.w.mu.Unlock()

	// A drain has steps, and the taker's figures do not yet show the slots of the latest.
	if (x.mover.process == nil) && !x.mover.site.awaitsReplicas() {
		return
	}

	for _, s := range x.lent {
		s.exposed = !slices.Contains(kept, s) && (taker.node.View().OwnerID(ring.SlotString(s.name)) == taker.node.ID())
	}
}

// reportLoss is for a session that is gone, or ends too soon. w.mu is held.
func (v *visitors) reportLoss(s *session, format string, args ...any) {
	if !s.exposed {
		v.w.report("lost", format, args...)
		return
	}

	v.w.result.Counts[lostWithTwoOut]++
	s.unknown = true
}
