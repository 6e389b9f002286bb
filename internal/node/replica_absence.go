package node

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/absence"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// An absent member keeps its place in the memory of the others (engine/replica_loan.go), until its time is up
// or it is back, replaced or dismissed. Of one that drains with a warm file, the engine hears through the imports.

// noteAbsences follows a change of the View, before any slot does.
func (c *copies) noteAbsences(old, next *published, now time.Time) {
	c.endAbsences(old, next, now)

	for _, m := range next.snap.Members {
		i, was := old.view.Index(m.ID)
		if m.Health != membership.Dead || !was || old.view.OwnedBy(i) == 0 {
			continue
		}

		if c.receiver.SealedBy(handoff.Peer{ID: m.ID, Boot: m.Boot}) {
			c.n.keepPlaceOfSaver()
		} else {
			c.n.eng.KeepPlace()
		}
	}
}

// endAbsences makes stand-ins this node's own if nobody is missing. Those that have another owner go on counting
// until they have moved: a member is active before it has taken its slots back.
func (c *copies) endAbsences(old, next *published, now time.Time) {
	drains := func(m topology.Member) bool { return m.State == topology.Draining }
	if !c.n.eng.KeepsPlace() && !slices.ContainsFunc(old.view.Members(), drains) {
		c.awaitedSince = now
	}

	// The old View counts too, since copies are also promoted without an absence, as when a slot is pinned.
	for _, p := range []*published{old, next} {
		if self, member := p.view.Index(c.n.id); member && !slices.ContainsFunc(p.absent, c.awaits) {
			c.n.eng.EndStandIns(func(slot uint16) bool { return p.view.Owner(slot) == self })
		}
	}
}

// awaits tells whether a member still keeps its place.
func (c *copies) awaits(e absence.Entry) bool {
	onItsWay := e.Reason == absence.Partial && e.Member.State != topology.Active

	return (e.MayReturn() || onItsWay) && e.Seat > 0 && !e.Since.Before(c.awaitedSince)
}
