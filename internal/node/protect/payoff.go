package protect

import (
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// Nobody waits where waiting has not been paying. Each rule keeps a debt for each sort of wait, so that
// missing rows do not end the protection of popular ones. Loads are judged also while nobody waits for
// them: a second store shows that a wait would have saved a query. So no reader is spent on a probe.

// waitSort is what is known of a wait when it begins.
type waitSort uint8

const (
	afterOwnMiss waitSort = 1 << iota // the loader is on the reader's connection, and may be the reader
	forKnownRow                       // the key has had a value
	inCrowd                           // more than fewReaders have come before

	waitSorts = 1 << iota
)

const (
	fewReaders = 3
	// manyReaders of one key wait even where that costs latency, which bounds the queries of a stampede.
	manyReaders = 16

	// A wait in vain takes longer than the query that a good one saves, so it weighs more.
	vainDebt   = 2
	pausesFrom = 3 * vainDebt
	maxDebt    = 5 * vainDebt
	// keepDebts is for how long, in ms, debts last after the last load in vain.
	keepDebts = 10 * 60_000

	// A reader within echoWithin ms of a miss may be the worker that got it. After maxEchoes it surely is.
	echoWithin = 50
	maxEchoes  = 4
)

// payoff is what the waits under one rule have been worth. Its lock comes after a stripe's.
type payoff struct {
	mu       sync.Mutex
	debts    [waitSorts]int
	lastVain int64
	unstored int // loads in vain since the rule's last store
}

func (p *payoff) pauses(sort waitSort, now int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	if now-p.lastVain > keepDebts {
		clear(p.debts[:])
	}

	return p.debts[sort] >= pausesFrom
}

// settle books the outcome of a contest, and ends it.
func (p *payoff) settle(c *contest, paid bool, now int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for sort, met := range c.sorts {
		switch {
		case !met:
		case !paid:
			p.debts[sort] = min(p.debts[sort]+vainDebt, maxDebt)
		case waitSort(sort)&inCrowd != 0:
			p.debts[sort] = 0
		default:
			p.debts[sort] = max(p.debts[sort]-1, 0)
		}
	}

	if !paid {
		p.lastVain = now
	}
	if !paid && !c.stored {
		p.unstored++
	}

	*c = contest{}
}

// stored notes the answer to a miss. A database that has just come back needs the waits most.
func (p *payoff) stored() {
	p.mu.Lock()
	defer p.mu.Unlock()

	for sort := range waitSort(waitSorts) {
		if p.unstored*vainDebt >= pausesFrom && sort&forKnownRow != 0 {
			p.debts[sort] = 0
		}
	}

	p.unstored = 0
}

// forgive forgets all waits that were in vain.
func (p *payoff) forgive() {
	p.mu.Lock()
	defer p.mu.Unlock()

	clear(p.debts[:])
}

// contest is the readers that have come for a key while it was being loaded.
type contest struct {
	sorts   [waitSorts]bool
	readers int
	until   int64 // it was in vain unless it has paid by then
	stored  bool

	lastCame int64
	released int64 // when a reader was sent to load although no new ones were coming; see echo
	echoes   int
}

// worthWaiting notes a new reader of a key that is being loaded. The stripe is locked.
func (s *Service) worthWaiting(st *stripe, l *load, q *Read, now int64) bool {
	l.closeContest(now)

	c := &l.contest
	sort := l.sortOf(q.Caller)
	c.sorts[sort] = true
	c.readers++
	c.until = l.end()
	c.lastCame = now

	costly := l.rule.batches.met(l, q.Caller, now) || (l.rule.Yield && q.Session.HoldsUpOthers())
	if !c.echo(now) {
		return (!costly || c.readers >= manyReaders) && !l.rule.payoff.pauses(sort, now)
	}

	if c.echoes >= maxEchoes {
		l.abandoned = true
		l.rule.payoff.settle(c, false, now)
		s.wake(st, l)
	}

	return false
}

func (l *load) sortOf(by Caller) (sort waitSort) {
	if n := len(l.trail.misses); n > 0 && l.trail.misses[n-1].by.is(by) {
		sort |= afterOwnMiss
	}
	if l.hadValue {
		sort |= forKnownRow
	}
	if l.contest.readers >= fewReaders {
		sort |= inCrowd
	}

	return sort
}

// stillWaiting returns how many readers of the contest have had no miss.
func (l *load) stillWaiting() int { return l.contest.readers - (l.misses - 1) }

// noteRelease is called when a waiter is sent to load. If many wait and no more have been coming, all of
// the application's workers may be waiting.
func (l *load) noteRelease(q *Read, now int64) {
	c := &l.contest
	blocks := q.waiter == nil || !q.waiter.session.Multiplexes()

	if blocks && l.stillWaiting() > fewReaders && now-c.lastCame >= l.rule.collapse/4 {
		c.released = now
		c.echoes = 0
	}
}

// echo reports whether a new reader seems to be the worker that was just released. A slow query would
// have kept that busy, so its query has failed. It gets another miss, to see whether that recurs.
func (c *contest) echo(now int64) bool {
	if c.released == 0 || now-c.released > echoWithin {
		return false
	}

	c.released = now
	c.echoes++
	return true
}

// closeContest ends a contest whose time is over.
func (l *load) closeContest(now int64) {
	if l.contest.readers > 0 && now >= l.contest.until {
		l.rule.payoff.settle(&l.contest, false, now)
	}
}

// judgeWaits is called for each store that answers a miss.
func (l *load) judgeWaits(now int64) {
	c := &l.contest
	again := c.stored
	c.stored = c.readers > 0

	l.closeContest(now)
	l.rule.payoff.stored()
	l.rule.batches.stored(l, now)

	if c.readers > 0 && (again || l.stillWaiting() > 0) {
		l.rule.payoff.settle(c, true, now)
	}
}

// paused says why some readers under the rule do not wait at present, or "".
func (r *Rule) paused(now int64) string {
	if r.batches.prevail() {
		return controlapi.PausedBatches
	}

	for sort := range waitSort(waitSorts) {
		if r.payoff.pauses(sort, now) {
			return controlapi.PausedInVain
		}
	}

	return ""
}
