package loader

import "time"

// Latencies are measured here as shares of the time that a load's callers had.
const (
	// Above tightShare, callers have no time left to wait for a place.
	tightShare = 0.75
	// Below easyShare, twice the crowd would still be in good time.
	easyShare = 0.2
	// clearlySlower is the factor from which one latency counts as longer than another.
	clearlySlower = 1.2

	// hopelessRounds is how many tight rounds with fewLoads show that no limit helps. The first may still
	// have queued behind the loads of processes that were later to lower theirs.
	hopelessRounds = 3
	// latenessMemory is how long a verdict holds that nothing confirms.
	latenessMemory = 16 * time.Second
)

// lateness limits the loads at a time once they all outlast their callers, and keep getting slower.
//
// capacity keeps a limit only if this process's loads get faster by it. Among many processes they do not:
// the origin's queue is full of the others' loads. But all processes see their answers come too late, and
// then none has a caller to lose. So each falls back to fewLoads without proof, and rises from there for as
// long as answers come in good time. The caller locks.
type lateness struct {
	most, limit int

	streak int       // rows in a row that came after their callers' deadline
	climb  climb     // among them
	seen   time.Time // when a long streak last showed a queue, here or at the origin
	gaveUp time.Time // when a limit was last found not to help; the next needs more evidence

	// The present round: the loads that began since the last verdict.
	began       time.Time
	ended, peak int
	shares      float64

	best     float64 // the lowest mean share of a round under this limit
	hopeless int     // rounds in a row
}

// note counts a load that has brought a row.
func (l *lateness) note(a *attempt, now time.Time) {
	if a.budget <= 0 {
		return // no caller depended on it
	}

	share := float64(now.Sub(a.began)) / float64(a.budget)
	if l.limit == l.most {
		l.watch(a, now)
		return
	}
	if a.began.Before(l.began) {
		return
	}

	l.ended++
	l.shares += min(share, 1) // one hasty caller must not decide the round
	l.peak = max(l.peak, a.crowd)
	if l.ended >= l.peak {
		l.judge(now)
	}
}

// watch sets a limit when late loads get ever slower, as they do in a growing queue.
func (l *lateness) watch(a *attempt, now time.Time) {
	if now.Sub(a.asked) < a.budget {
		l.streak = 0
		l.climb = climb{}
		return
	}

	took := now.Sub(a.began)
	l.climb.add(a.began, took)
	l.streak++
	if l.streak < leastRound {
		return
	}

	if took <= a.budget { // only the wait for a place has made it late
		l.seen = now
		return
	}

	growth := clearlySlower
	if now.Sub(l.gaveUp) < latenessMemory {
		growth = 2
	}

	if l.climb.reaches(growth) {
		l.seen = now
		l.streak = 0
		l.climb = climb{}
		l.hopeless = 0
		l.best = 1
		l.beginRound(fewLoads, now)
	}
}

// climb is a series of loads of which each began later, and took longer, than the one before. A growing
// queue makes a long one. Scattered times do not: their records are rare, and quick loads keep coming.
// The order of the ends would not tell them apart, since the quickest loads of any slow spell end first.
type climb struct {
	first, top time.Duration // 0 before the first load
	topBegan   time.Time

	lowSteps, highSteps int // the records near first, and those clearly above it
	stayedHigh          int // loads in a row that were clearly above it
}

func (c *climb) add(began time.Time, took time.Duration) {
	if began.Before(c.topBegan) {
		// A queue lets no load overtake another by much, so that speaks for scatter.
		if took > c.top+c.top/10 {
			c.highSteps = max(c.highSteps-1, 0)
		}
		return
	}

	if c.first == 0 || clearlyLonger(c.top, took) {
		*c = climb{first: took, top: took, topBegan: began}
		return
	}

	high := clearlyLonger(took, c.first)
	c.stayedHigh++
	if !high {
		c.stayedHigh = 0
		c.highSteps = 0
	}
	if took <= c.top {
		return
	}

	c.top = took
	c.topBegan = began
	if high {
		c.highSteps++
	} else {
		c.lowSteps++
	}
}

func clearlyLonger(a, b time.Duration) bool { return float64(a) > clearlySlower*float64(b) }

// reaches reports whether loads have become slower by a factor, in more steps than chance explains.
func (c *climb) reaches(growth float64) bool {
	// The queue of a few processes soon stops growing, because each has reached MaxLoads.
	levelled := c.lowSteps >= fewLoads && c.stayedHigh >= 3*leastRound

	return (c.highSteps >= leastRound || levelled) && float64(c.top) > growth*float64(c.first)
}

// judge ends a round.
func (l *lateness) judge(now time.Time) {
	share := l.shares / float64(l.ended)
	crowdIsHarmless := l.limit >= fewLoads*3/2 && share < clearlySlower*l.best
	l.best = min(l.best, share)

	l.hopeless++
	if share <= tightShare || l.limit > fewLoads {
		l.hopeless = 0
	}

	switch {
	case l.hopeless >= hopelessRounds: // the queries are slow by themselves, and late rows still fill the cache
		l.gaveUp = now
		l.beginRound(l.most, now)
	case share > tightShare:
		l.beginRound(max(l.limit/2, fewLoads), now)
	case share < easyShare, crowdIsHarmless:
		l.beginRound(2*l.limit, now)
	default:
		l.beginRound(l.limit+1, now)
	}
}

func (l *lateness) beginRound(limit int, now time.Time) {
	l.limit = min(limit, l.most)
	l.began = now
	l.ended = 0
	l.peak = 0
	l.shares = 0
}

// forget ends a limit that no round has confirmed for a while.
func (l *lateness) forget(now time.Time) {
	if now.Sub(l.began) > latenessMemory {
		l.limit = l.most
	}
}

// recent tells whether rows have lately kept coming too late because of a queue.
func (l *lateness) recent(now time.Time) bool { return now.Sub(l.seen) < latenessMemory }
