package protect

import (
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/memcache"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/expired"
)

// This file says which values get grace. The census counts by the same tests, for the trial of a rule.

// keepUse is for how long, in ms, the use of a shape is not judged again.
const keepUse = 1000

// mayKeep is the test of both forms of grace: a write has left a string that is no number, and is not suspected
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

// originOf tells loads from other writes, for the form that guesses. Locks are added, and logins are rewritten.
func (d *edit) originOf(key []byte, f *fill, size int) expired.Origin {
	plain := f.alone && f.write == protection.Replaces && f.deadline != 0
	rewrites := f.existed && !f.refills

	// The most read keys are often loaded twice, and need grace most. But a login can be missed twice too, so
	// a duplicate must have the same size, and is judged as strictly as a value that nobody has asked for.
	switch {
	case !plain, isLaravelLogin(key), rewrites && (f.missed == 0 || size != d.size):
		return expired.Written
	case f.missed == 0, rewrites:
		return expired.Warmed
	}

	return expired.Loaded
}

// graceStore judges a write under a rule with grace.
func (s *Service) graceStore(d *edit, at place, f *fill, g *engine.Stat) {
	if !d.reads {
		s.noteReload(d.rule, at, f)
	}

	d.origin = d.originOf(at.key, f, g.Size)
	wanted := d.origin != expired.Written
	if d.rule.WhenOutage {
		wanted = d.renews(g) || d.upholds(g)
	}

	d.suspect = d.cut || f.overtaken
	d.graced = wanted && d.mayKeep(f, g) && !s.o.Engine.InHighClass(at.db, at.key)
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
			store.Nominate(d.slot, d.db, key, d.origin)
		}
	}

	// A large transaction may have several edits of one key, of which only one learns that it was overtaken.
	for _, d := range e.edits {
		if d.suspect {
			store.Withdraw(d.slot, d.db, e.names[d.from:d.to])
		}
	}
}

// nominated reports, before a write, whether the key's value has the grace of when=outage.
func (s *Service) nominated(d *edit, key []byte) bool {
	store := s.grace.store.Load()
	return store != nil && d.rule != nil && d.rule.WhenOutage && store.Nominated(d.slot, d.db, key)
}

// guessAllows judges a value by what the keys of its shape are used for. One that no miss has asked for
// may come from a job that warms the cache, but under a token it is more likely a secret with a deadline.
func (u *usage) guessAllows(use string, origin expired.Origin) bool {
	if origin == expired.Loaded {
		return use == "" || use == controlapi.UseStored
	}

	return origin == expired.Warmed && use == "" && !u.hasToken()
}

// allowsGrace is guessAllows for a key.
func (c *census) allowsGrace(at place, origin expired.Origin, now int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	e := c.entry(at.db, at.key, false)
	e.seen = now
	if now-e.judged > keepUse {
		e.judged = now
		e.verdict = e.use()
	}

	return e.guessAllows(e.verdict, origin)
}

// surveyValue tells the census what grace would make of a store. It must precede sampleStore.
func (s *Service) surveyValue(d *edit, key []byte, f fill, g *engine.Stat) {
	if d.write == protection.Touches || s.census.values.pick() == 0 {
		return
	}

	// The key may have no rule, and then only the sample knows of its miss.
	f.deadline = g.Deadline
	if s.awaitsStore(s.place(d.db, d.slot, key)) {
		f.missed = f.at
	}

	u := usage{Unfit: true}
	if d.mayKeep(&f, g) {
		u = usage{Origins: 1 << d.originOf(key, &f, g.Size)}
	}

	s.census.note(d.db, key, u, f.at)
}

// getsGrace reports whether a rule would serve expired values of a shape.
func (u *usage) getsGrace(r protection.Rule) bool {
	seen := func(origin expired.Origin) bool { return u.Origins&(1<<origin) != 0 }

	switch {
	case u.High, u.Origins == 0 && (u.Unfit || u.Counts > 0):
		return false
	case r.WhenOutage:
		return true
	case strings.Contains(u.Shape, djangoPages): // only the list of headers is loaded, which answers no request
		return false
	case u.Origins == 0: // no store was picked, or the members are of an earlier release
		return u.use() == ""
	}

	return (seen(expired.Loaded) && u.guessAllows(u.use(), expired.Loaded)) || (seen(expired.Warmed) && u.guessAllows(u.use(), expired.Warmed))
}
