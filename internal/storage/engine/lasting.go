package engine

import "unsafe"

// Collections without a deadline are evicted last. Frameworks keep the index of their cache in them,
// and when that goes, the entries that it lists can no longer be invalidated. Such records are called
// lasting here.
//
// They are spared while they take less than their share of the memory. Beyond that they are the
// cache itself and compete like all entries, or no other key could stay long enough to be read.
// The share is one of real memory: a third of a small node can be index and unused ends of blocks, so
// the bytes of records alone might never reach it.

const (
	defaultLastingShare = 0.75
	// mostLasting is the per cent that they get at most of the memory which the policy can free.
	mostLasting = 90
	// respiteVictims is how many victims are new keys after a search of all segments has freed nothing.
	respiteVictims = 64
)

// LastingPercent returns Options.LastingShare in per cent.
func (e *Engine) LastingPercent() int64 { return e.lastingPercent.Load() }

// SetLastingPercent changes that share. With 0, no record is spared for being lasting.
func (e *Engine) SetLastingPercent(percent int64) { e.lastingPercent.Store(percent) }

// lasting reports whether a record is a collection without a deadline.
// It spells out record.typ and record.form, so that it is inlined.
func (r record) lasting() bool {
	if r.lo&formMask != formMask {
		return false
	}
	b := *(*byte)(unsafe.Add(r.p, headBytes)) % pagedBit
	if b == compressedBits { // with formNone, which is 0
		b = *(*byte)(unsafe.Add(r.p, headBytes+extBytes+r.hi>>slotBits))
	}
	return b != 0 && b&3 == formNone
}

func (s *shard) addLasting(bytes int64) {
	s.lastingBytes += bytes
	s.e.lastingBytes.Add(bytes)
}

// countChain adds to the bytes of the chain of a record of g.
func (s *shard) countChain(g *segment, r record, bytes int64) {
	g.held += bytes
	s.queues[g.queue].bytes += bytes
	if r.lasting() {
		s.lastingChains += bytes
	}
}

// findLastingChains counts what a warm file does not say.
func (s *shard) findLastingChains() {
	a := &s.e.arena
	s.lastingChains = 0

	for id := range s.segs {
		if g := &s.segs[id]; g.lasting > 0 && g.held > 0 {
			s.eachRecord(g, 0, func(_ loc, r record) bool {
				if r.large() && r.lasting() {
					s.lastingChains += int64(a.chainLen(r.chain())) << a.BlockShift
				}
				return true
			})
		}
	}
}

// weighLasting publishes what the shard's lasting records take beside their own bytes: their chains, and
// their part of the index and of the unused bytes of segments.
func (s *shard) weighLasting() {
	overhead := int64(0)
	if s.lastingKeys > 0 {
		shift := s.e.arena.BlockShift
		unused := -s.live
		for q := range s.queues {
			for _, blocks := range &s.queues[q].blocks {
				unused += int64(blocks) << shift
			}
		}

		ofBytes := float64(s.lastingBytes+s.lastingChains) / float64(max(s.queuedBytes()-unused, 1))
		ofKeys := float64(s.lastingKeys) / float64(max(s.keys, 1))
		overhead = s.lastingChains + int64(ofBytes*float64(unused)+ofKeys*float64(int64(s.pages)<<shift))
	}

	if overhead != s.lastingOverhead {
		s.e.lastingOverhead.Add(overhead - s.lastingOverhead)
		s.lastingOverhead = overhead
	}
}

// lastingMemory is what all lasting records take.
func (e *Engine) lastingMemory() int64 { return e.lastingBytes.Load() + e.lastingOverhead.Load() }

// lastingLimit is their share in bytes. The default shares of copies and of lasting records add up to
// the whole memory, so this one yields.
func (e *Engine) lastingLimit() int64 {
	ceiling := e.ceiling.Load()
	evictable := ceiling - min(e.replicas.bytes.Load(), e.replicaLimit()) - e.promisedBytes(false)

	return min(ceiling*e.LastingPercent(), evictable*mostLasting) / 100
}

// sparesLasting reports whether lasting records are spared now. A custom policy is the user's own order.
func (e *Engine) sparesLasting(p *policy) bool {
	if p.custom {
		return false
	}
	return e.lastingMemory() < e.lastingLimit()
}

// sparesAny reports whether there may be entries that go only as the last resort.
func (e *Engine) sparesAny() bool {
	return e.lastingBytes.Load() != 0 || e.KeepsReplicas() || e.promises.Load() != nil
}

// oldestMixed returns the oldest segment with a record that is not lasting, or 0.
func (s *shard) oldestMixed() uint32 {
	for q := 0; q < policyQueues && s.keys > s.lastingKeys; q++ {
		for id := s.queues[q].oldest; id != 0; id = s.segs[id].newer {
			if g := &s.segs[id]; g.lasting < g.count {
				return id
			}
		}
	}
	return 0
}
