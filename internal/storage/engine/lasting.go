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

// sparesLasting reports whether lasting records are spared now. Classes and custom policies are the user's own order.
func (e *Engine) sparesLasting(p *policy) bool {
	if p.custom || (p.classed && e.classes != nil) {
		return false
	}
	return e.lastingBytes.Load() < e.ceiling.Load()*e.LastingPercent()/100
}

// sparesAny reports whether there may be entries that go only as the last resort.
func (e *Engine) sparesAny() bool { return e.lastingBytes.Load() != 0 || e.KeepsReplicas() }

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
