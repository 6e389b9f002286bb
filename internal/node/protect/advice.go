package protect

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

const (
	// afterDelete is, in ms, how soon after a delete a store counts as following it.
	afterDelete = 2000
	// shortestSpan is the least time, in ms, over which a rate is taken.
	shortestSpan = 10_000
	// enoughEpisodes show when the loads of some keys began and ceased.
	enoughEpisodes = 4
	// maxPrefixes bounds the prefixes of an answer.
	maxPrefixes = 64
)

// rates are the loads of some keys per minute, as members exchange them.
type rates struct {
	Name        string  `json:"name"` // package dbkey, spelled as a pattern
	Loads       float64 `json:"loads"`
	Duplicates  float64 `json:"duplicates"`
	Unfilled    float64 `json:"unfilled"`
	AfterDelete float64 `json:"after_delete"`
	Raced       float64 `json:"raced"`
	LoadMS      int64   `json:"load_ms"`
	Recurs      bool    `json:"recurs"` // a key has had duplicates twice without a delete: it expires
	Adds        bool    `json:"adds"`   // a store would not overwrite, so an early refill would be wasted
	// Of a trial.
	Saved   float64 `json:"saved"`
	HeldOff float64 `json:"held_off"`

	Rereads   float64 `json:"rereads"`    // loads whose loader has missed twice
	SlowestMS int64   `json:"slowest_ms"` // of the loads with duplicates
	Flood     flood   `json:"flood"`

	Slowdown controlapi.Slowdown `json:"slowdown"`

	// Parts are the shapes of a prefix, or the keys of a shape. Their names are plain.
	Parts []rates `json:"parts"`
	// Of a shape: one of its keys, and what they all begin with.
	Example string `json:"example"`
	Shared  string `json:"shared"`
}

func (r *rates) add(o rates) {
	r.Loads += o.Loads
	r.Duplicates += o.Duplicates
	r.Unfilled += o.Unfilled
	r.AfterDelete += o.AfterDelete
	r.Raced += o.Raced
	r.Saved += o.Saved
	r.HeldOff += o.HeldOff
	r.Rereads += o.Rereads
	r.SlowestMS = max(r.SlowestMS, o.SlowestMS)
	r.Flood.add(o.Flood)
	if o.Slowdown.NowMS > r.Slowdown.NowMS {
		r.Slowdown = o.Slowdown
	}
	r.Adds = r.Adds || o.Adds
	r.LoadMS, r.Recurs = max(r.LoadMS, o.LoadMS), r.Recurs || o.Recurs
}

// whole rounds a rate, but never to nothing.
func whole(rate float64) int64 {
	if rate > 0 {
		return max(int64(math.Round(rate)), 1)
	}
	return 0
}

func (r rates) shown() controlapi.Loads {
	return controlapi.Loads{Loads: whole(r.Loads), Duplicates: whole(r.Duplicates), Unfilled: whole(r.Unfilled),
		AfterDelete: whole(r.AfterDelete), Raced: whole(r.Raced), LoadMS: r.LoadMS}
}

// spanOf returns the time, in ms, over which episodes were seen. Keys whose loads began long after
// those of others must not look rarer for that. A few episodes do not show when they began.
func spanOf(episodes []episode, since, now int64) int64 {
	n := int64(len(episodes))
	if n < enoughEpisodes {
		return now - since
	}
	first := slices.MinFunc(episodes, earlier)
	// One usual gap has passed before the first.
	return min(now-since, (now-first.began)*n/(n-1))
}

// ratesOf sums up episodes since a time, and what a rule would have made of them.
func ratesOf(episodes []episode, since, now int64, trial protection.Rule) rates {
	return sumOf(episodes, rateOfOne(episodes, since, now), trial)
}

// rateOfOne returns what one event in the time of some episodes adds to a rate.
func rateOfOne(episodes []episode, since, now int64) float64 {
	return 60_000 / float64(max(spanOf(episodes, since, now), shortestSpan))
}

func sumOf(episodes []episode, each float64, trial protection.Rule) (r rates) {
	var times []int64
	stampeded := map[string]bool{}
	for _, e := range episodes {
		if e.stored == 0 {
			r.Unfilled += each * float64(e.misses)
			continue
		}
		duplicates, took := each*e.duplicates(), e.took()
		again := duplicates > 0 && !e.invalidated && !e.raced() && stampeded[e.name]
		r.Loads += each*float64(e.first) + duplicates
		r.Duplicates += duplicates
		if e.raced() {
			r.Raced += each * float64(e.first)
		}
		if e.rereads() {
			r.Rereads += each * float64(e.weight)
		}
		if duplicates > 0 {
			r.SlowestMS = max(r.SlowestMS, took)
		}
		r.Recurs = r.Recurs || again
		r.Adds = r.Adds || e.added
		if e.deleted != 0 && e.stored-e.deleted < afterDelete {
			r.AfterDelete += each * float64(e.deletes)
		}
		if e.deleted != 0 && e.stored-e.deleted < trial.Holdoff.Milliseconds() {
			r.HeldOff += each * float64(e.deletes)
		} else if e.raced() && e.stored-e.overtakers[0].at < trial.Overtaken.Milliseconds() {
			r.HeldOff += each * float64(e.first)
		}
		if took < max(trial.Collapse, trial.Slow).Milliseconds() || trial.Early && again && !e.added {
			r.Saved += duplicates
		}
		if e.missed != 0 {
			times = append(times, took)
		}
		stampeded[e.name] = stampeded[e.name] || duplicates > 0
	}
	if len(times) > 0 {
		slices.Sort(times)
		r.LoadMS = times[len(times)*9/10]
	}
	return r
}

// episodes returns the sample, and since when it is complete.
func (s *Service) episodes() (all []episode, since int64) {
	s.sample.mu.Lock()
	defer s.sample.mu.Unlock()
	all, since = slices.Clone(s.sample.episodes), s.o.Now()
	for _, e := range s.sample.open {
		if e.stored != 0 {
			all = append(all, *e)
		}
	}
	for _, e := range all {
		since = min(since, e.began)
	}
	return all, since
}

// figures is one member's part of controlapi.Protection.
type figures struct {
	Prefixes []rates       `json:"prefixes"`
	Rules    []ruleFigures `json:"rules"`

	Candidates []classCandidate `json:"candidates"`
}

type ruleFigures struct {
	Keys   string                 `json:"keys"`
	Now    rates                  `json:"now"`
	Counts controlapi.RuleEffects `json:"counts"`
	Recent effectTally            `json:"recent"`
	IdleMS int64                  `json:"idle_ms"`
	Paused string                 `json:"paused"`
	Grace  controlapi.Grace       `json:"grace"`
}

// figures describes this node's keys. What happened before a key's rule was set is left out.
func (s *Service) figures() (f figures) {
	all, since := s.episodes()
	b, now := s.book.Load(), s.o.Now()
	byPrefix, byRule, from := map[keypattern.Pattern][]episode{}, map[*Rule][]episode{}, map[keypattern.Pattern]int64{}
	for _, e := range all {
		db, key := dbkey.Split(e.name)
		r := b.match(db, []byte(key))
		p := prefixOf(key).In(keypattern.Only(db))
		began := since
		if r != nil {
			began = max(since, r.since)
		}
		if e.began < began {
			continue
		}
		byPrefix[p], byRule[r] = append(byPrefix[p], e), append(byRule[r], e)
		from[p] = min(cmp.Or(from[p], began), began)
	}
	for p, episodes := range byPrefix {
		r := ratesOf(episodes, from[p], now, protection.Rule{})
		r.Name = p.Listed()
		r.Parts = partsOf(episodes, rateOfOne(episodes, from[p], now))
		r.Flood = s.floodOf(episodes, now)
		r.Slowdown = slowdownOf(episodes, now)
		f.Prefixes = append(f.Prefixes, r)
	}
	f.Prefixes = worst(f.Prefixes, maxPrefixes)
	for _, r := range b.all() {
		f.Rules = append(f.Rules, ruleFigures{r.record.Keys, ratesOf(byRule[r], max(since, r.since), now, protection.Rule{}), r.counts(),
			r.recent.advance(r.tally(now)), r.idleFor(now), r.paused(now), s.graceOf(r, now)})
	}
	return f
}

// worst returns the prefixes with most duplicates, and then with most loads.
func worst(prefixes []rates, most int) []rates {
	slices.SortFunc(prefixes, func(a, b rates) int {
		return cmp.Or(cmp.Compare(b.Duplicates, a.Duplicates), cmp.Compare(b.Raced, a.Raced), cmp.Compare(b.Loads+b.Flood.Missing, a.Loads+a.Flood.Missing),
			cmp.Compare(b.Unfilled, a.Unfilled), cmp.Compare(a.Name, b.Name))
	})
	return prefixes[:min(len(prefixes), most)]
}

// trial describes this node's keys that a rule would apply to.
func (s *Service) trial(r protection.Rule) rates {
	all, since := s.episodes()
	b := s.book.Load()
	tried := &book{rules: []*Rule{{Rule: r}}}
	tried.findVersioned()
	all = slices.DeleteFunc(all, func(e episode) bool {
		db, key := dbkey.Split(e.name)
		other := b.match(db, []byte(key))
		fits := r.Matches(e.name) || tried.matchVersioned(nil, db, []byte(key)) != nil
		return !fits || (other != nil && keypattern.Compare(other.Pattern, r.Pattern) < 0)
	})
	return ratesOf(all, since, endOf(all, s.o.Now()), r)
}

// endOf returns now, or when the episodes ceased if that was long ago. An operator often stops a load
// before setting a rule, and the pause must not make what the rule cures look smaller.
func endOf(episodes []episode, now int64) int64 {
	const longPause = 3 // times the usual gap
	n := int64(len(episodes))
	if n < enoughEpisodes {
		return now
	}
	first, last := slices.MinFunc(episodes, earlier).began, slices.MaxFunc(episodes, earlier).began
	if gap := (last - first) / (n - 1); now-last > max(longPause*gap, shortestSpan) {
		return last + gap
	}
	return now
}

func earlier(a, b episode) int { return cmp.Compare(a.began, b.began) }

// prefixOf is keypattern.Guess for a key that may have been cut off.
func prefixOf(key string) keypattern.Pattern {
	p := keypattern.Guess(key)
	p.Prefix = p.Prefix || len(key) == maxName
	return p
}
