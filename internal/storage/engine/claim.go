package engine

import (
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// Need adds up writes that must all succeed. Txn.Plan fills it, Txn.Claim takes it.
type Need struct {
	records int
	bytes   int64 // with what segments and chains may waste
	largest int   // blocks that the largest write takes
}

// MayRefuse says whether a write can fail for want of memory: the policy does not
// evict every key, or the limit is below the largest entry.
func (t *Txn) MayRefuse() bool {
	e := t.s.e
	return !e.policy.Load().evicts || e.allowed() < 2*int64(e.maxKey+e.MaxValue())+4*arena.MaxBlockBytes
}

// Plan adds an entry whose key and value have size bytes together.
func (t *Txn) Plan(n *Need, size int) {
	a := &t.s.e.arena
	size = a.Pad(size + maxBody)
	blocks := a.chainBlocks(size)
	if blocks > 1 {
		blocks++ // the record of a chain
	}
	n.records++
	n.bytes += min(2*int64(size), int64(blocks)<<a.BlockShift)
	n.largest = max(n.largest, blocks)
}

// Claim sets memory aside until Unlock, so that writers in other shards cannot take
// what the planned writes need. It reports errs.ErrNoMemory if there is not enough.
// The first claim of a hold stands for all its writes. Borrowed values are invalid
// afterwards.
func (t *Txn) Claim(n *Need) error {
	s := t.s
	if n.records == 0 || s.claimed > 0 {
		return nil
	}
	if s.e.policy.Load().evicts {
		return s.e.checkNeed(n.largest + 1)
	}
	bytes := t.room(n)
	defer t.mutated()
	if err := s.reserve(ordinaryWrite, bytes, bytes); err != nil {
		return err
	}
	s.claimed, t.special = bytes, true
	return nil
}

// room is the most bytes that the planned writes can take.
func (t *Txn) room(n *Need) int64 {
	a := &t.s.e.arena
	segments := min(n.records, policyQueues*buckets)
	leastKeys := a.BlockBytes / bucketBytes * ways / 4 // of an index page
	pages := min(n.records, (int(t.st.keys)+n.records)/leastKeys) + 2
	if t.span != nil { // each shard may begin segments, and each of its pages may split
		segments, pages = min(n.records, segments*len(t.span.held)), n.records/leastKeys
		for _, s := range t.span.held {
			pages += s.pages + 2
		}
		pages = min(n.records, pages) + 2
	}
	return (n.bytes>>a.BlockShift + int64(segments+pages)) << a.BlockShift
}

// draw is reserve that uses the claim of the hold, if that is wanted and enough.
func (s *shard) draw(kind writeKind, n, least int64, claimed bool) error {
	if !claimed || n > s.claimed {
		return s.reserve(kind, n, least)
	}
	if s.redating && !s.stretch(s.e.used.Load()) { // the claim may have come from the reserve
		return errs.ErrNoMemory
	}
	s.claimed -= n
	return nil
}

// unclaim gives back what is left of a claim.
func (s *shard) unclaim() {
	if s.claimed > 0 {
		s.e.used.Add(-s.claimed)
		s.claimed = 0
	}
}
