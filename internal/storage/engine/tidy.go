package engine

import (
	"runtime"
	"slices"
)

// Under a policy that may refuse, memory that background work would free is no reason to do so. The
// writer does that work itself, until it has room. Its turn is bounded, and the next writer goes on
// where it has stopped, so a full node in which nothing can be gained refuses cheaply.

const (
	// tidyLooks is how many records that have not expired one turn passes: about a millisecond.
	tidyLooks = 16 << 10
	// A turn compresses tidyBytes at most, and tidyFactor times what its write needs. That frees enough
	// if values shrink by a sixth.
	tidyBytes  = 2 << 20
	tidyFactor = 8
	// tidyTurns is how many turns one write has while others take the room that it makes.
	tidyTurns = 16
	// One turn waits tidyWait milliseconds for the holders of shards that may have something to compress. It
	// must give up, because it holds its own shard meanwhile. tidyYields ends the wait if the clock stands still.
	tidyWait   = 20
	tidyYields = 64 << 10
	// After a wait in vain, no wait begins for tidyRest milliseconds. Each refused write of a pipeline would
	// otherwise wait for the same long script.
	tidyRest = 1000
)

// tidy is that turn, for a write that could not reserve n bytes. It evicts nothing, but records may move,
// and all but the replaced one may be compressed. It reports whether it has made any room, or has stopped
// because there was enough. Another writer may take that at any moment, so it is not looked at twice.
func (s *shard) tidy(n, now int64) (gained bool) {
	for looks := 0; looks < tidyLooks; {
		if s.e.lacks(n) <= 0 {
			return true
		}

		passed := s.cur.passed
		gone, end := s.sweepSome(now)
		if end {
			break
		}

		looks += max(s.cur.passed-passed-gone, 1)
	}

	for range maxCompactions + n>>s.e.arena.BlockShift {
		if s.e.lacks(n) <= 0 {
			return true
		}
		if !s.reclaim(fullShare) {
			break
		}
	}

	// A writer that can evict is not refused, so it need not wait for the codec. One record may be the replaced one.
	evictable := func(g segment) bool { return g.vols > 1 && g.queue < policyQueues }
	rules := s.e.compression.rules.Load()
	if rules != nil && !(s.e.policy.Load().volatile && slices.ContainsFunc(s.segs, evictable)) {
		gained = s.compressFor(n, rules)
	}

	return gained || s.e.lacks(n) <= 0
}

// compressFor compresses in the shards within reach until n bytes are free: first what the compressor has
// not come to, and then what it has passed over.
func (s *shard) compressFor(n int64, rules *CompressRules) (gained bool) {
	e := s.e
	left := tidyBytes + tidyFactor*n
	wait := patience{e: e}

	for i := 0; i < 2*len(e.shards) && left > 0; {
		if e.lacks(n) <= 0 {
			return true
		}

		o := &e.shards[(s.id+i)&int(e.mask)]
		again := i >= len(e.shards) && o.anyPassedOver.Load()
		if !again && o.allExamined.Load() {
			i++
			continue
		}

		reached := s.within(o, func() {
			if again {
				o.reopen(false)
			}
			before := e.arenaOf(o)
			left = shardPass{o, &compressor{e: e}, rules, urgent}.until(n, left)
			foundRoom := left > 0 && !o.allExamined.Load()
			gained = gained || foundRoom || e.arenaOf(o) < before
		})

		// A busy shard may be the only one with room to gain. It is waited for in the last round, when all
		// others have given what they could at once.
		if !reached && !gained && i >= len(e.shards) && wait.yield() {
			continue
		}

		i++
	}

	return gained
}

// patience is one turn's wait for busy shards.
type patience struct {
	e      *Engine
	ends   int64
	yields int
}

// yield lets other goroutines run, and reports false once the wait is over. Counting alone would not bound
// it: beside a goroutine that computes, each yield takes a whole time slice.
func (p *patience) yield() bool {
	now := p.e.now()
	gaveUpAt := &p.e.compression.gaveUpAt

	if p.yields == 0 {
		if since := now - gaveUpAt.Load(); since >= 0 && since < tidyRest {
			return false
		}
		p.ends = now + tidyWait
	}

	if now >= p.ends || p.yields >= tidyYields {
		gaveUpAt.Store(now)
		return false
	}

	p.yields++
	runtime.Gosched()
	return true
}

// until works in one hold until n bytes are free or its bytes of work are spent, and returns the rest of those.
func (p shardPass) until(n, left int64) int64 {
	b := p.e.newBatch()
	defer p.e.freeBatch(b)

	for left > 0 && p.e.lacks(n) > 0 && !p.allExamined.Load() {
		b.reset()
		copies := p.advance(b)
		work, shrinks := p.encode(b, copies)
		if shrinks {
			p.shrinkUnchanged(copies)
			p.e.growOverdraft()
		}
		left -= int64(work)
	}

	p.anyPassedOver.Store(slices.ContainsFunc(p.segs, func(g segment) bool { return g.passedOver && g.examined }) || !p.allExamined.Load())
	return left
}

// lacks returns how many bytes must be freed before n can be reserved.
func (e *Engine) lacks(n int64) int64 { return e.used.Load() + n - e.ceiling.Load() }
