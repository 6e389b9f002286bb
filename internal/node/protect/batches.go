package protect

import "sync"

// A client that loads all its missing keys in one query saves none by waiting for some of them. It only
// begins later, and so do those who wait for its own keys. Such a batch may be an MGET, a pipeline or a
// loop, so it is known by its times: the keys are missed together, and stored together.

const (
	// together is within how many ms two commands belong to one batch.
	together = 4
	// Batches prevail from leastBatches on, if they are most of about the last keepRounds that met a load.
	leastBatches = 3
	keepRounds   = 64
)

// round is the reads of one connection that have found no value, without a pause between them.
type round struct {
	by         Caller
	last       int64
	own        int // keys that it was the first to miss
	stored     int // of those
	firstStore int64
	met        bool // another's load
	judged     bool // it is known to be a batch, or to be none
}

// batches finds out whether the readers under a rule load in batches. Its lock guards all rounds, and
// comes after a stripe's.
type batches struct {
	mu      sync.Mutex
	current [256]*round // by connection; one simply replaces another
	rounds  int         // that have met another's load
	batched int         // those of them that made a query for several keys anyway
}

func (b *batches) cell(by Caller) **round { return &b.current[by.id%uint64(len(b.current))] }

func (b *batches) roundOf(by Caller, now int64) *round {
	cell := b.cell(by)
	if r := *cell; r == nil || r.by != by || now-r.last > together || r.stored > 0 {
		*cell = &round{by: by}
	}

	(*cell).last = now
	return *cell
}

// resumed keeps a wait from counting as a pause.
func (b *batches) resumed(by Caller, now int64) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if r := *b.cell(by); r != nil && r.by == by && !by.proxy {
		r.last = now
	}
}

// began notes the first miss of a load.
func (b *batches) began(l *load, by Caller, now int64) {
	b.mu.Lock()
	defer b.mu.Unlock()

	l.round = b.roundOf(by, now)
	l.round.own++
}

// met notes a further reader of a load, and reports whether it had better not wait.
func (b *batches) met(l *load, by Caller, now int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	r := b.roundOf(by, now)
	repeats := r == l.round || r == l.lastRound // so several callers share the connection
	if repeats || !r.met {
		b.rounds++
	}

	r.met = true
	r.judged = r.judged || repeats
	l.lastRound = r

	if b.rounds > keepRounds {
		b.rounds /= 2
		b.batched /= 2
	}

	return b.prevailLocked()
}

// stored notes a store that answers a load.
func (b *batches) stored(l *load, now int64) {
	b.mu.Lock()
	defer b.mu.Unlock()

	r := l.round
	l.round = nil
	if r == nil || r.judged {
		return
	}

	// Some of its keys may have been stored earlier, by others who did not wait.
	if now-r.firstStore > together {
		r.firstStore = now
		r.stored = 0
	}

	r.stored++
	if r.met && r.stored > 1 && 2*r.stored > r.own {
		r.judged = true
		b.batched++
	}
}

func (b *batches) prevail() bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.prevailLocked()
}

func (b *batches) prevailLocked() bool { return b.batched >= leastBatches && 2*b.batched > b.rounds }
