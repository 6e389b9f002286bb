package protect

import (
	"github.com/ringcache/ringcache/internal/protocol/memcache"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/expired"
)

// This file says which values get grace. The census counts by the same tests, for the trial of a rule.

// mayKeep reports whether a write has left a string that is no number, and is not suspected
// of being stale.
func (d *edit) mayKeep(f *fill, g *engine.Stat) bool {
	if f.collection || g.Paged || g.Size > expired.MaxValue || d.cut || f.overtaken {
		return false
	}

	return !isNumber(memcache.Data(g.Head())) && !loader.IsLease(g.Head()) && !memcache.IsProvisional(g.Head())
}

// renews reports whether a write has surely brought a new value. One with a condition may have done nothing.
func (d *edit) renews(g *engine.Stat) bool {
	return !d.found || (d.write == protection.Replaces && (g.Deadline != d.deadline || g.Size != d.size))
}

// upholds reports whether a value keeps the grace that it had. To shorten its life is a way to invalidate it.
func (d *edit) upholds(g *engine.Stat) bool {
	shortened := g.Deadline != 0 && g.Deadline < d.deadline
	return d.nominated && !shortened && (!d.deletes || d.write != protection.Touches)
}

// graceStore judges a write under a rule with grace.
func (s *Service) graceStore(d *edit, at place, f *fill, g *engine.Stat) {
	if !d.reads {
		s.noteReload(d.rule, at, f)
	}

	wanted := d.renews(g) || d.upholds(g)
	d.suspect = d.cut || f.overtaken
	d.graced = wanted && d.mayKeep(f, g) && !s.o.Engine.InKeyClass(at.db, at.key)
}

// nominate comes after all jitter of a hold, whose change of a deadline would end the nomination.
func (e *Edits) nominate(tx *engine.Txn) {
	store := e.s.grace.store.Load()
	if store == nil {
		return
	}

	for _, d := range e.edits {
		if !d.graced {
			continue
		}

		key := e.names[d.from:d.to]
		if _, found := glance(tx, d.db, key); found {
			store.Nominate(d.slot, d.db, key)
		}
	}

	// A large transaction may have several edits of one key, of which only one learns that it was overtaken.
	for _, d := range e.edits {
		if d.suspect {
			store.Withdraw(d.slot, d.db, e.names[d.from:d.to])
		}
	}
}

// nominated reports, before a write, whether the key's value has grace.
func (s *Service) nominated(d *edit, key []byte) bool {
	store := s.grace.store.Load()
	return store != nil && d.rule != nil && d.rule.Grace > 0 && store.Nominated(d.slot, d.db, key)
}

// surveyValue tells the census what grace would make of a store.
func (s *Service) surveyValue(d *edit, key []byte, f *fill, g *engine.Stat) {
	if d.write == protection.Touches || s.census.values.pick() == 0 {
		return
	}

	fit := d.mayKeep(f, g)
	s.census.note(d.db, key, usage{Fit: fit, Unfit: !fit}, f.at)
}

// getsGrace reports whether a rule would serve expired values of a shape. If none of its stores was picked,
// only counting speaks against that.
func (u *usage) getsGrace() bool {
	return !u.High && (u.Fit || (!u.Unfit && (u.Counts == 0)))
}
