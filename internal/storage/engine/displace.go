package engine

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// An entry that arrives from another node or from a warm file is no request, and must not count
// as one: the policies spend an entry's reads whenever they spare it, so a flood of arrivals would
// wear the hottest entries down. An arrival displaces instead. It takes the memory of the coldest
// entries, of equally cold ones loans and then the oldest, and leaves the heat of all others as it is. If only
// hotter entries are left, it is the arrival that is evicted.

// errNoneUnused says that an arrival found no unused memory. It never leaves the engine.
var errNoneUnused = errors.New("no memory is unused")

const (
	// ranks is how many ranks there are: the worths, and above them those of the entries
	// that volatile policies never evict.
	ranks = 2 * rank.Worths
	// surveyPart is the part of all segments, as a divisor, that may be begun before the coldest
	// ones are looked for anew. That keeps the cost of looking constant per segment.
	surveyPart = 64
)

// displacer remembers where the coldest entries are.
type displacer struct {
	mu      sync.Mutex  // never taken under a shard lock
	coldest []candidate // the next victim last; all have the same worth
	worth   int         // none of their records is worth less, nor any other record
	policy  *policy     // that they were found for
	until   uint64      // they are good until the engine's births reach this

	victim eviction.Segment // what a custom policy would have evicted next, at the last survey
}

// candidate is a segment that may hold some of the coldest entries.
type candidate struct {
	s    *shard
	id   uint32
	born uint64 // tells whether id still means the same segment
	turn int64  // the lowest goes first
}

// rankOf orders entries: the lowest is displaced first.
func (p *policy) rankOf(h Heat, volatile bool) int {
	if p.custom {
		return ranksPerHeat * h.Worth()
	}
	if p.volatile && !volatile {
		return rank.Worths + h.Worth()
	}
	return h.Worth()
}

// leastRank is a rank that no record of the segment is below.
func (g *segment) leastRank() int {
	if g.proven {
		return max(int(g.floor), rank.Proven)
	}
	return int(g.floor)
}

// displace removes some of the coldest entries and reports whether it could: they must not be
// worth more than most, and be found within so many segments. No shard lock may be held.
func (e *Engine) displace(p *policy, most, looks int) bool {
	for ; looks > 0 && !e.closed.Load(); looks-- {
		c, rank, found := e.nextCandidate(p, most)
		if !found {
			return false
		}
		c.s.mu.Lock()
		c.s.fitBars(e.now())
		done := c.s.displaceIn(c, p, rank, p.custom && most == math.MaxInt)
		c.s.unlock()
		if done {
			return true
		}
	}
	return false
}

// nextCandidate returns the segment to look at next, and the rank of the entries that go.
func (e *Engine) nextCandidate(p *policy, most int) (c candidate, rank int, found bool) {
	d := &e.displacer
	d.mu.Lock()
	defer d.mu.Unlock()
	e.surveyIfDue(p)
	last := len(d.coldest) - 1
	if last < 0 || d.worth > most {
		return c, 0, false
	}
	c, d.coldest = d.coldest[last], d.coldest[:last]
	return c, d.worth, true
}

// hasColder tells whether any entry may be worth less than that.
func (e *Engine) hasColder(p *policy, worth int) bool {
	if e.replicasExceed() {
		return true
	}
	d := &e.displacer
	d.mu.Lock()
	defer d.mu.Unlock()
	e.surveyIfDue(p)
	return d.worth < worth
}

// surveyIfDue runs under the displacer's lock.
func (e *Engine) surveyIfDue(p *policy) {
	d := &e.displacer

	// A custom policy may protect everything, and must not be asked about all segments for each arrival then.
	usedUp := len(d.coldest) == 0 && !(p.custom && d.worth == math.MaxInt)
	if usedUp || d.policy != p || e.births.Load() >= d.until {
		e.survey(p)
	}
}

// survey finds the segments that may hold the entries of the least worth. The displacer's lock
// is held.
func (e *Engine) survey(p *policy) {
	d := &e.displacer
	d.coldest, d.worth, d.policy = d.coldest[:0], math.MaxInt, p
	if p.custom {
		d.victim = findVictim(e)
	}
	segments := 0
	for i := range e.shards {
		s := &e.shards[i]
		s.mu.Lock()
		segments += s.full
		s.nominate(d, p)
		s.unlock()
	}
	slices.SortFunc(d.coldest, func(a, b candidate) int { return cmp.Compare(b.turn, a.turn) })
	d.until = e.births.Load() + uint64(segments/surveyPart) + 1
}

// nominate adds the shard's segments to a survey.
func (s *shard) nominate(d *displacer, p *policy) {
	if s.rankedBy != p {
		s.rankedBy = p
		for id := range s.segs {
			s.segs[id].floor = 0
		}
	}
	for id := range s.segs {
		g := &s.segs[id]
		worth := g.leastRank()
		if g.count == 0 || g.queue >= policyQueues || g.floor == ranks || worth > d.worth || (p.custom && d.protects(s, g)) {
			continue
		}
		if worth < d.worth {
			d.coldest, d.worth = d.coldest[:0], worth
		}
		turn := maxTime/2 + int64(g.born)
		if p.deadlines && g.vols == g.count {
			turn = g.latest
		} else if g.lent { // their previous owner still has them
			turn = int64(g.born)
		}
		d.coldest = append(d.coldest, candidate{s, uint32(id), g.born, turn})
	}
}

// displaceIn evicts the records of a candidate that have a rank or less, and reports whether that
// was any. If not, it notes the segment's floor, so that no survey names it again for that rank.
// With spends, they count against the allowance of a custom policy.
func (s *shard) displaceIn(c candidate, p *policy, rank int, spends bool) bool {
	if int(c.id) >= len(s.segs) || s.segs[c.id].born != c.born || s.segs[c.id].count == 0 {
		return false
	}
	if s.reclaim(fullShare) {
		return true
	}
	g, floor := &s.segs[c.id], ranks
	rankOf := func(r record) int {
		h := s.heatOf(g, r, 0)
		if h.IsPromised() {
			return ranks // above all, so that no survey names a segment of them
		}
		own := p.rankOf(h, r.form() != formNone)
		if p.custom {
			return s.customRank(g, r, own, rank)
		}
		return own
	}
	s.eachRecord(g, 0, func(_ loc, r record) bool {
		floor = min(floor, rankOf(r))
		return floor > rank
	})
	if floor > rank {
		g.floor = uint8(floor)
		return false
	}
	keeps := func(r record) bool {
		stays := rankOf(r) > rank
		if spends && !stays && !s.isElsewhere(g, r) {
			s.e.classes.allowance.Spend(s.chargeOf(r))
		}
		return stays
	}
	ev := evictor{policy: p, now: s.e.now(), keeps: keeps}
	ev.empty(s, c.id, unbounded, unbounded)
	return true
}
