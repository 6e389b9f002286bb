package engine

import "unsafe"

// Collections without a deadline are evicted last. Frameworks keep the index of their cache in them,
// and when that goes, the entries that it lists can no longer be invalidated. Such records are called
// lasting here.
//
// They are spared while they take less than their share of the memory. Beyond that they are the
// cache itself and compete like all entries, or no other key could stay long enough to be read.

const defaultLastingShare = 0.75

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

// sparesLasting reports whether a policy must leave the shard's lasting records alone now. Classes and
// custom policies are the user's own order.
func (s *shard) sparesLasting(p *policy) bool {
	e := s.e
	if s.lastingKeys == 0 || !p.evicts || p.lastResort || p.custom || p.classed && e.classes != nil {
		return false
	}
	return e.lastingBytes.Load() < e.ceiling.Load()*e.LastingPercent()/100
}

// sparesAny reports whether there may be entries that go only as the last resort.
func (e *Engine) sparesAny() bool { return e.lastingBytes.Load() != 0 || e.KeepsReplicas() }

// asLastResort returns the policy for a writer that has found nothing else to evict.
func (e *Engine) asLastResort(p *policy) *policy {
	if !e.sparesAny() {
		return p
	}
	last := *p
	last.lastResort = true
	return &last
}

// sparingVictim is victim for a policy that spares lasting records. Segments that have no others
// become the newest, without a look at their records. It returns 0 if there are only such.
func (s *shard) sparingVictim(p *policy, now int64) uint32 {
	for n := 0; n <= s.full && s.keys > s.lastingKeys; n++ {
		id := s.anyVictim(p, now)
		if id == 0 {
			break
		}
		g := &s.segs[id]
		if g.count == 0 || g.lasting < g.count {
			return id
		}
		wasOpen := s.open[main][g.lane] == id
		s.unlinkSegment(id)
		s.pushNewest(id, main, int(g.lane))
		if wasOpen {
			s.setOpen(main, int(g.lane), id)
		}
	}
	return s.oldestMixed()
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
