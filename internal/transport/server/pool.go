package server

import (
	"sync"
	"sync/atomic"
)

const (
	// The buffers of a pool have one of these sizes or, those that replies made
	// grow, up to keepSize.
	poolSmall  = firstRead
	poolMedium = 4 << 10
	poolLarge  = readSize
	// poolKeep bounds the bytes that a pool keeps of each size.
	poolKeep = 1 << 20
	// maxGrown is the largest buffer of replies that is kept.
	maxGrown = poolKeep / 2
	// A loop's share of the budget has poolParts: the three sizes, grown buffers and read slots.
	poolParts = 5
	// minPoolBudget lets two loops keep all that they can use.
	minPoolBudget = 2 * poolParts * poolKeep
	// sharedKeep bounds the grown buffers that loops pass to each other.
	sharedKeep = 2 * poolKeep
)

// pools is what the pools of all loops have in common.
type pools struct {
	budget atomic.Int64
	held   atomic.Int64 // as far as the loops have told

	mu     sync.Mutex
	shared pool // grown buffers that do not fit into the share of their loop
}

// SetPoolBudget says how many bytes of empty buffers all loops may keep together; at least 10 MiB.
func (s *Server) SetPoolBudget(n int64) { s.pools.budget.Store(max(n, minPoolBudget)) }

// PoolBytes returns about how many they keep.
func (s *Server) PoolBytes() int64 {
	s.pools.mu.Lock()
	defer s.pools.mu.Unlock()

	return s.pools.held.Load() + int64(s.pools.shared.grownHeld)
}

// pool keeps buffers that the connections of one loop use for moments: the
// beginning of a command whose rest is on its way, and replies until they are
// sent. It belongs to the loop's goroutine.
type pool struct {
	keep      int // the most bytes of each size
	free      [3][][]byte
	held      [3]int
	grown     [][]byte // by the replies of a whole pass
	grownHeld int
}

// class is the place of buffers of at least size bytes, which are at most
// poolLarge.
func class(size int) (int, int) {
	switch {
	case size <= poolSmall:
		return 0, poolSmall
	case size <= poolMedium:
		return 1, poolMedium
	}
	return 2, poolLarge
}

// get returns an empty buffer with a capacity of at least size bytes, which are
// at most poolLarge.
func (p *pool) get(size int) []byte {
	i, size := class(size)
	if n := len(p.free[i]); n > 0 {
		b := p.free[i][n-1]
		p.free[i][n-1] = nil
		p.free[i] = p.free[i][:n-1]
		p.held[i] -= cap(b)
		return b
	}
	return make([]byte, 0, size)
}

// has reports whether get would allocate nothing.
func (p *pool) has(size int) bool {
	i, _ := class(size)
	return len(p.free[i]) > 0
}

// put takes a buffer that nobody uses any more, or leaves it to the collector.
func (p *pool) put(b []byte) {
	i := 0
	switch c := cap(b); {
	case c < poolSmall || c > keepSize:
		return
	case c >= poolLarge:
		i = 2
	case c >= poolMedium:
		i = 1
	}
	if p.held[i]+cap(b) > p.keep {
		return
	}
	p.held[i] += cap(b)
	p.free[i] = append(p.free[i], b[:0])
}

// putGrown takes a buffer that many replies have made grow, and reports whether it did.
func (p *pool) putGrown(b []byte) bool {
	if cap(b) <= poolLarge || cap(b) > maxGrown || p.grownHeld+cap(b) > p.keep {
		return false
	}
	p.grownHeld += cap(b)
	p.grown = append(p.grown, b[:0])
	return true
}

// getGrown returns such a buffer, or nil.
func (p *pool) getGrown() (b []byte) {
	if last := len(p.grown) - 1; last >= 0 {
		b, p.grown[last] = p.grown[last], nil
		p.grown = p.grown[:last]
		p.grownHeld -= cap(b)
	}
	return b
}
