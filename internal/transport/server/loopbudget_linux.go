package server

import "time"

// The loops that work share one budget for their empty buffers, and an idle loop keeps none. Otherwise
// a small node on a large machine would evict half of its entries for them.

const (
	// minKeep and minBatch let small requests go without allocations, however many loops there are.
	minKeep  = 32 << 10
	minBatch = 4
)

// poolShare is a loop's part of the budget.
type poolShare struct {
	slots    int       // how many read slots it has used
	told     int       // the most bytes that it has kept, which pools.held counts
	bulky    bool      // see schedule
	lastUsed time.Time // for a read or a send
}

// fitPool follows the budget, and counts what the loop keeps. No read slot is in use.
func (l *loop) fitPool() {
	working := int64(l.loopPool.working.Load())
	if working == 0 {
		working = int64(len(l.loopPool.loops))
	}

	keep := int(min(max(l.srv.pools.budget.Load()/(working*poolParts), minKeep), poolKeep))
	idleAt := l.share.lastUsed.Add(idleAfter)
	if keep < l.pool.keep || (l.share.told > minKeep && !l.now.Before(idleAt)) {
		l.emptyPool()
	}
	l.pool.keep = keep

	// Only a new peak is told, so that a steady load writes nothing that loops share.
	p := &l.pool
	held := p.held[0] + p.held[1] + p.held[2] + p.grownHeld + l.share.slots*slotRoom
	if held > l.share.told {
		l.srv.pools.held.Add(int64(held - l.share.told))
		l.share.told = held
	}

	if l.share.told > minKeep && (l.nextScan.IsZero() || idleAt.Before(l.nextScan)) {
		l.nextScan = idleAt
	}
}

func (l *loop) emptyPool() {
	l.srv.pools.held.Add(-int64(l.share.told))
	l.share = poolShare{lastUsed: l.now}
	l.pool = pool{}
	clear(l.slots[:])
}

// batchLimit is for how many connections the loop may have read slots.
func (l *loop) batchLimit() int { return min(max(l.pool.keep/slotSize, minBatch), maxBatch) }

// slot is the i-th read buffer of a batch.
func (l *loop) slot(i int) []byte {
	l.share.slots = max(l.share.slots, i+1)
	switch {
	case l.slots[i] != nil:
	case l.pool.has(slotSize): // a session that moved to a worker with one has put it there
		l.slots[i] = l.pool.get(slotSize)[:slotSize:slotSize]
	default:
		at := i * slotShift % (slotRoom - slotSize)
		l.slots[i] = make([]byte, slotRoom)[at : at+slotSize : at+slotSize]
	}
	return l.slots[i]
}

// schedule counts a session's replies towards the next flush. A loop that cannot keep a grown buffer
// for each session passes one around: it sends from it at once, and after a long reply lends it to the
// next session too. Many loops that each let buffers grow would outrun the collector.
func (l *loop) schedule(s *Session) {
	passes := l.pool.keep < maxGrown && cap(s.w.Buf) > keepSize && !s.relayed
	l.share.bulky = passes && len(s.w.Buf) > poolLarge

	l.scheduled += len(s.w.Buf)
	if passes {
		l.scheduled += flushAt
	}
}

// putGrown is pool.putGrown. A loop with less than a full share falls back on the pool of all loops.
func (l *loop) putGrown(b []byte) bool {
	if kept := l.pool.putGrown(b); kept || cap(b) <= poolLarge || l.pool.keep == poolKeep {
		return kept
	}

	l.srv.pools.mu.Lock()
	defer l.srv.pools.mu.Unlock()
	return l.srv.pools.shared.putGrown(b)
}

// getGrown returns a buffer that putGrown has taken, or nil.
func (l *loop) getGrown() []byte {
	if b := l.pool.getGrown(); b != nil || l.pool.keep == poolKeep {
		return b
	}

	l.srv.pools.mu.Lock()
	defer l.srv.pools.mu.Unlock()
	return l.srv.pools.shared.getGrown()
}
