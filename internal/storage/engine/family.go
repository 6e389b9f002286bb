package engine

import "github.com/ringcache/ringcache/internal/storage/engine/internal/rank"

// Package rank groups keys into families, and says which are minor. This file shows it the records.

// A survey weighs weighedRecords of a segment, and counts the prefixes of notedRecords.
const (
	weighedRecords = 8
	notedRecords   = 2
)

func (s *shard) familyOf(r record) rank.Family {
	family, _ := s.e.prefixes.FamilyOf(s.key(r), s.sizeOfValue(r), int(r.typ()))
	return family
}

// isMinor reports whether a record is within the quota of the small families.
func (s *shard) isMinor(r record) bool {
	if !s.e.shelters() {
		return false
	}

	part := s.e.returns.PartOf(s.familyOf(r))
	if part.All() || part.None() {
		return part.All()
	}

	// Only writes cause surveys. By the present time, all keys of a quiet cache would soon be too old.
	tick := s.e.tick()
	idle := r.heat(false, tick).Idle()
	sinceSurvey := (tick - s.e.surveyed.Load()) % (1 << timeBits)

	return part.Covers(idle-min(idle, sinceSurvey), uint8(s.hashOf(r)>>32))
}

// mayWait reports whether the shelter can take a record from the small queue. A class has a quota of its own.
func (s *shard) mayWait(r record) bool { return s.e.shelters() && !s.flooded && !s.promised(r) }

func (s *shard) notePrefixes(g *segment) {
	if !s.e.policy.Load().probes {
		return
	}

	noted := 0
	s.someRecords(g, 0, holdLooks, func(_ loc, r record) bool {
		s.e.prefixes.Note(s.key(r))
		noted++
		return noted < notedRecords
	})
}

// surveyFamilies looks at a segment that is drawn by lot.
func (s *shard) surveyFamilies() {
	g := &s.segs[s.rand.below(len(s.segs))]
	if g.queue >= policyQueues { // all logins have copies, and few rows
		return
	}
	s.notePrefixes(g)

	var some [weighedRecords]rank.Sample
	n := 0
	tick := s.e.tick()
	s.someRecords(g, 0, holdLooks, func(_ loc, r record) bool {
		family, kin := s.e.prefixes.FamilyOf(s.key(r), s.sizeOfValue(r), int(r.typ()))
		some[n] = rank.Sample{Family: family, Kin: kin, Bytes: s.chargeOf(r), Idle: r.heat(false, tick).Idle()}
		n++
		return n < len(some)
	})

	if n > 0 {
		s.e.surveyed.Store(tick)
		s.e.returns.Surveyed(int64(g.live)+g.held, some[:n])
	}
}
