package engine

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/training"
)

const (
	maxSamples     = 1000
	maxSampleBytes = 1 << 20
	maxSampleValue = training.MaxSampleValue

	// A sample looks at the first segmentLooks records of a segment, in one hold, and at sampleLooks in all.
	segmentLooks = 256
	sampleLooks  = 256 << 10
	// sampleSpread is over how many segments it is spread, if there are so many.
	sampleSpread = 64
	// recentSpread is the same for the newest segments, when the compressor has examined the others.
	recentSpread = 8
)

// ValueSample describes the entries that a rule would compress, or does.
type ValueSample struct {
	// Values are original bytes, each cut to 32 KiB, in random order.
	Values [][]byte
	// Entries estimates how many there are in all, ValueBytes the original bytes of their values, and
	// Charged the memory that they take now.
	Entries, ValueBytes, Charged int64
	// Collections says that some of them are no strings.
	Collections bool
}

// SampleValues samples the entries whose keys match, copies included. It leaves no trace of a read, and its
// work is bounded. match runs under shard locks, and must not keep key.
func (e *Engine) SampleValues(match func(db DB, key []byte) bool) ValueSample {
	return e.sampleValues(nil, false, func(s *shard, r record) bool { return match(e.dbOf(r), s.key(r)) })
}

// sampler is the state of one sample.
type sampler struct {
	ValueSample
	rules  *CompressRules
	match  func(*shard, record) bool
	spread int // segments among which the values are divided

	bytes  int   // of Values
	looks  int   // at records
	memory int64 // of the segments that the estimates are of so far
}

// sampleValues with upcoming prefers what the compressor will meet next: first the segments that it has not
// examined, and then the newest.
func (e *Engine) sampleValues(rules *CompressRules, upcoming bool, match func(*shard, record) bool) ValueSample {
	segments, preferred, memory := e.segmentsToSample(upcoming)
	p := sampler{rules: rules, match: match, spread: min(max(preferred, recentSpread), sampleSpread, len(segments))}

	for _, c := range segments {
		if p.looks >= sampleLooks || len(p.Values) >= maxSamples || p.bytes >= maxSampleBytes {
			break
		}

		c.s.mu.Lock()
		if int(c.id) < len(c.s.segs) && c.s.segs[c.id].born == c.born {
			p.addSegment(c.s, &c.s.segs[c.id])
		}
		c.s.unlock()
		c.s.mu.yield()
	}

	for i := range p.Values {
		j := e.pick(i + 1)
		p.Values[i], p.Values[j] = p.Values[j], p.Values[i]
	}

	whole := ValueSample{Values: p.Values, Collections: p.Collections}
	whole.addScaled(p.ValueSample, float64(memory)/float64(max(p.memory, 1)))
	return whole
}

func (v *ValueSample) addScaled(part ValueSample, factor float64) {
	v.Entries += int64(float64(part.Entries)*factor + 0.5)
	v.ValueBytes += int64(float64(part.ValueBytes) * factor)
	v.Charged += int64(float64(part.Charged) * factor)
}

// segmentsToSample returns the segments in the order to look at them, how many at its front are in random
// order, and the bytes of all their records.
func (e *Engine) segmentsToSample(upcoming bool) (segments []candidate, preferred int, memory int64) {
	for s := range e.eachShard {
		for id := range s.segs {
			g := &s.segs[id]
			if g.count == 0 {
				continue
			}

			turn := maxTime - int64(g.born)
			if !upcoming || !g.examined {
				turn = int64(e.pick(1 << 30))
				preferred++
			}
			segments = append(segments, candidate{s, uint32(id), g.born, turn})
			memory += int64(g.live) + g.held
		}
	}

	slices.SortFunc(segments, func(a, b candidate) int { return cmp.Compare(a.turn, b.turn) })
	return segments, preferred, memory
}

func (p *sampler) addSegment(s *shard, g *segment) {
	now := s.e.now()
	mostValues := min(len(p.Values)+maxSamples/p.spread+1, maxSamples)
	mostBytes := min(p.bytes+maxSampleBytes/p.spread, maxSampleBytes)

	var seen ValueSample
	records := 0
	_, looks := s.someRecords(g, 0, segmentLooks, func(_ loc, r record) bool {
		records++
		if !s.compressible(r, p.rules, now) || !p.match(s, r) {
			return true
		}

		p.Collections = p.Collections || r.typ() != TypeString
		seen.Entries++
		seen.ValueBytes += int64(s.sizeOfValue(r))
		seen.Charged += s.chargeOf(r)
		if len(p.Values) < mostValues && p.bytes < mostBytes {
			p.addValue(s, r)
		}
		return true
	})

	p.looks += looks
	if records > 0 {
		p.addScaled(seen, float64(g.count)/float64(records))
		p.memory += int64(g.live) + g.held
	}
}

func (p *sampler) addValue(s *shard, r record) {
	var value []byte
	if r.compressed() {
		whole := s.decoded(r)
		value = slices.Clone(whole[:min(len(whole), maxSampleValue)])
	} else {
		value = s.appendStored(nil, r, min(r.vlen(), maxSampleValue))
	}

	if len(value) > 0 {
		p.Values = append(p.Values, value)
		p.bytes += len(value)
	}
}
