package engine

import (
	"math"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/custom"
)

// A lent entry stays with its sender if it is refused, while what is evicted for it is gone for good. If a custom
// policy made room for each, a rolling restart would cost a third of the keys. So loans displace as under the
// built-in policies (displace.go), with two differences.
//
// What the policy protects is never displaced: segments that score above its next victim at the same age,
// and entries that it keeps although nobody has read them.
//
// A loan that it protects is stored although it is cold, so that clients find it while its node restarts. It
// takes the memory of copies, then that of unread entries which another node has too, and last that of the coldest
// others, within a custom.Allowance. Beyond that it waits in its node's warm file. The copies yield because
// such loans count as stand-ins (replica_loan.go).

// Under a custom policy each heat has two ranks. The lower is for entries that another node has too.
const (
	ranksPerHeat = 2
	// unreadElsewhere is the lowest of all.
	unreadElsewhere = 0
)

// PolicyPanic describes a panic of Options.Custom.
type PolicyPanic = custom.Panic

// findVictim returns the segment that the custom policy would evict next, in any shard. Entries is 0 if there is none.
func findVictim(e *Engine) (victim eviction.Segment) {
	lowest := int64(math.MaxInt64)

	for s := range e.eachShard {
		g := e.classes.segment(e)
		if id, score := s.lowestScored(&g, true); id != 0 && (victim.Entries == 0 || score < lowest) {
			s.describe(&g, &s.segs[id])
			victim = g
			lowest = score
		}
	}

	return victim
}

// protects reports whether the custom policy values a segment above the victim of the running survey.
func (d *displacer) protects(s *shard, g *segment) bool {
	described := d.victim
	s.describe(&described, g)

	return s.e.classes.custom.StandingOf(described, d.victim) == custom.Protected
}

// standingOf asks the custom policy p about an arrival. No shard lock may be held.
func (d *displacer) standingOf(e *Engine, p *policy, a *Arrival) custom.Standing {
	d.mu.Lock()
	e.surveyIfDue(p)
	victim := d.victim
	d.mu.Unlock()

	now := e.now()
	b := e.newBatch()
	defer e.freeBatch(b)
	b.bytes = append(b.bytes[:0], a.Key...) // as in classify

	return e.classes.custom.StandingOfEntry(eviction.Record{
		Key: b.bytes, Size: len(a.Value), Deadline: a.Deadline, Now: now,
		LastAccess: now - 1000*int64(a.Heat.Idle()),
	}, victim)
}

// reachOfProtected returns the highest rank that a protected entry of a saver may displace now.
func (t *classTable) reachOfProtected(e *Engine) int {
	if t.allowance.Left(e.ceiling.Load()-e.replicaLimit(), e.KeepsReplicas()) {
		return math.MaxInt
	}

	return unreadElsewhere
}

// isElsewhere reports whether another node has a record of g too, as far as this one can tell.
func (s *shard) isElsewhere(g *segment, r record) bool {
	st := s.slot(r.slot())

	return g.lent || st.replica || (st.promoted != 0 && s.e.KeepsPlace())
}

// customRank orders the records of g for displacement. It spares the policy the question about those above most.
func (s *shard) customRank(g *segment, r record, heatRank, most int) int {
	own := heatRank
	if !s.isElsewhere(g, r) {
		own++
	}

	if own <= most && s.e.classes.custom.KeepsUnread(s.describeRecord(r, classOfLane(g.lane), s.e.now())) {
		return ranks
	}

	return own
}
