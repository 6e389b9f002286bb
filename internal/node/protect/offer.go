package protect

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// This file chooses the rules to offer. It tries a prefix, then its shapes, then their worst keys, and
// offers the widest pattern that covers nothing but loaded keys.

const (
	// A member tells of maxParts shapes of a prefix, and of maxKeys keys of a shape.
	maxParts = 16
	maxKeys  = 4
	// manyNames loaded under one prefix show that names stand for IDs there.
	manyNames = 8
)

// partsOf sums up the stored episodes of a prefix by shape, and those by key. each is what one load
// adds to a rate.
func partsOf(episodes []episode, each float64) (parts []rates) {
	stored := slices.DeleteFunc(slices.Clone(episodes), func(e episode) bool { return e.stored == 0 || e.missed == 0 })
	for shape, alike := range groupBy(stored, shapeOf) {
		part := sumOf(alike, each, protection.Rule{})
		part.Name = shape
		part.Example = dbkey.Key(alike[0].name)
		part.Shared = part.Example

		for key, own := range groupBy(alike, func(key string) string { return key }) {
			part.Shared = commonPrefix(part.Shared, key)
			if one := sumOf(own, each, protection.Rule{}); one.Duplicates > 0 || one.Raced > 0 {
				one.Name = key
				part.Parts = append(part.Parts, one)
			}
		}
		part.Parts = worst(part.Parts, maxKeys)
		parts = append(parts, part)
	}
	return worst(parts, maxParts)
}

func groupBy(episodes []episode, name func(key string) string) map[string][]episode {
	groups := map[string][]episode{}
	for _, e := range episodes {
		group := name(dbkey.Key(e.name))
		groups[group] = append(groups[group], e)
	}
	return groups
}

// joined adds up the rates of one name, and returns the worst.
func joined(all []rates, most int) []rates {
	sums := map[string]rates{}
	for _, r := range all {
		if sum, known := sums[r.Name]; known {
			r.add(sum)
			r.Shared = commonPrefix(r.Shared, sum.Shared)
			r.Parts = slices.Concat(r.Parts, sum.Parts)
		}
		sums[r.Name] = r
	}
	return worst(slices.Collect(maps.Values(sums)), most)
}

// candidate is a pattern that a rule may be offered for.
type candidate struct {
	keypattern.Pattern
	seen     rates
	tooWide  bool // whatever the census says
	narrower []candidate
}

// candidateOf returns the candidates for a prefix.
func candidateOf(prefix keypattern.Pattern, seen rates) candidate {
	shapes := joined(seen.Parts, maxParts)
	whole := candidate{Pattern: prefix, seen: seen, tooWide: !namesAreIDs(shapes)}

	for i, shape := range shapes {
		shapes[i].Name = patternOf(shape.Example, len(shape.Shared)).In(prefix.Scope).String()
	}
	for _, shape := range joined(shapes, maxParts) {
		p, _ := keypattern.Parse(shape.Name) // it was spelled just now
		c := candidate{Pattern: p, seen: shape, tooWide: coversApplication(p) || !prefix.Covers(p)}
		for _, key := range joined(shape.Parts, maxKeys) {
			// A key that is just one of many would not stampede again.
			if key.Recurs || 3*key.Loads >= shape.Loads {
				c.narrower = append(c.narrower, candidate{Pattern: onlyKey(key.Name).In(prefix.Scope), seen: key})
			}
		}
		whole.narrower = append(whole.narrower, c)
		whole.tooWide = whole.tooWide && p != prefix
	}

	whole.tooWide = whole.tooWide || coversApplication(prefix)
	return whole
}

// namesAreIDs reports whether shapes are like page:about and page:jobs, and not the parts of an application.
func namesAreIDs(shapes []rates) bool {
	if len(shapes) < manyNames {
		return false
	}

	shared := shapes[0].Shared
	tables := 0 // shapes with IDs of their own, as shop:product:<id> and shop:order:<id>
	for _, shape := range shapes {
		shared = commonPrefix(shared, shape.Shared)
		if shape.Shared != shape.Example {
			tables++
		}
	}
	if tables > 1 {
		return false
	}

	shared = shared[:strings.LastIndexAny(shared, keypattern.Separators+".")+1]
	return !endsInCache(shared) && !coversApplication(keypattern.Pattern{Key: shared, Prefix: true})
}

// row describes a candidate, with the advice that its loads call for.
func (c candidate) row(b *book) controlapi.LoadedPrefix {
	row := controlapi.LoadedPrefix{Keys: c.String(), PerMinute: c.seen.shown()}
	var current protection.Rule
	if r := b.covering(c.Pattern); r != nil {
		current = r.Rule
		row.Rule = current.String()
	}

	current.Pattern = c.Pattern
	if row.Rule != "" && current.Exempts() { // the keys are exempt
		return row
	}

	advice := advise(current, c.seen)
	if advice.Collapse > current.Collapse && c.seen.rereads() {
		// Each loader would wait for itself, and none would refill after an early miss.
		advice.Collapse = 0
		advice.Slow = 0
		advice.Early = current.Early
		row.Withheld = controlapi.WithheldRereads
	}
	if advice != current {
		row.Advice = advice.String()
		row.TimeoutMS = advice.Timeout().Milliseconds()
	}
	return row
}

// wanted returns the patterns that offers may ask the census about.
func (c candidate) wanted(b *book) (patterns []string) {
	if c.row(b).Advice != "" || c.seen.Slowdown.NowMS > 0 {
		patterns = append(patterns, c.String())
	}
	for _, n := range c.narrower {
		patterns = append(patterns, n.wanted(b)...)
	}
	return patterns
}

// rows returns the row of a candidate. If that is unsafe, narrower ones with advice or a rule get
// rows of their own, and its row keeps the other loads.
func (c candidate) rows(all uses) (own controlapi.LoadedPrefix, narrower []controlapi.LoadedPrefix) {
	own = c.row(all.book)
	if !c.tooWide && own.Advice == "" && own.Withheld == "" {
		return own, nil
	}
	others := all.others(c.Pattern)
	if !c.tooWide && len(others) == 0 && len(all.silent) == 0 {
		return own, nil
	}

	for _, n := range c.narrower {
		row, below := n.rows(all)
		narrower = append(narrower, below...)
		telling := row.Advice != "" || row.Rule != own.Rule || (row.Withheld != "" && c.tooWide)
		if telling && n.Pattern != c.Pattern && row.PerMinute.Loads > 0 {
			narrower = append(narrower, row)
		}
	}
	for _, row := range narrower {
		c.seen.remove(row.PerMinute)
	}

	own = c.row(all.book)
	if own.Advice == "" {
		return own, narrower
	}
	own.Advice = ""
	own.TimeoutMS = 0
	own.Others = firstShapes(others)
	switch {
	case len(others) > 0:
		own.Withheld = controlapi.WithheldOthers
	case len(all.silent) > 0:
		own.Withheld = controlapi.WithheldUnchecked
	default:
		own.Withheld = controlapi.WithheldTooWide
	}
	return own, narrower
}

// remove takes loads that have a row of their own out of r. What is left by their rounding goes too.
func (r *rates) remove(l controlapi.Loads) {
	for rate, part := range map[*float64]int64{&r.Loads: l.Loads, &r.Duplicates: l.Duplicates, &r.Raced: l.Raced, &r.AfterDelete: l.AfterDelete} {
		*rate -= float64(part)
		if part > 0 && *rate < 2 {
			*rate = 0
		}
	}
}

// widened returns a prefix of one database as that of all, unless the user could set no rule for
// that, or some of its keys have a rule for their database.
func widened(p keypattern.Pattern, b *book, user keypattern.Reader) keypattern.Pattern {
	everywhere := p.In(keypattern.Scope{})
	apart := slices.ContainsFunc(b.all(), func(r *Rule) bool { return r.OneDB && r.Overlaps(p) })
	if apart || !everywhere.ReadableBy(user) {
		return p
	}
	return everywhere
}

// prefixes joins the members' prefixes that a user may see, and adds the advice.
func (s *Service) prefixes(members []figures, silent []string, user keypattern.Reader) (list []controlapi.LoadedPrefix) {
	b := s.book.Load()
	var visible []rates
	for _, f := range members {
		for _, r := range f.Prefixes {
			p, err := keypattern.Parse(r.Name)
			p.Scope = keypattern.Only(p.DB) // members leave database 0 out
			if err == nil && p.ReadableBy(user) {
				r.Name = widened(p, b, user).String()
				visible = append(visible, r)
			}
		}
	}

	var candidates []candidate
	var wanted []string
	for _, r := range joined(visible, maxPrefixes) {
		p, _ := keypattern.Parse(r.Name) // it was spelled just now
		c := candidateOf(p, r)
		candidates = append(candidates, c)
		wanted = append(wanted, c.wanted(b)...)
	}

	slices.Sort(wanted)
	all := s.gatherUses(user, b, slices.Compact(wanted), silent)
	for _, c := range candidates {
		own, narrower := c.rows(all)
		own.Flood = c.seen.Flood.shown()
		own.Slowdown = c.slowdown(all)
		list = append(list, narrower...)
		if len(narrower) == 0 || own.PerMinute.Loads > 0 || own.PerMinute.Unfilled > 0 || own.Slowdown.NowMS > 0 {
			list = append(list, own)
		}
	}

	for i := range list {
		list[i].Advice = forAnyVersion(list[i].Advice, user)
	}

	slices.SortStableFunc(list, func(a, b controlapi.LoadedPrefix) int { return int(b.PerMinute.Duplicates - a.PerMinute.Duplicates) })
	return list
}

// rereads reports whether many loaders read their key again before they load it.
func (r *rates) rereads() bool { return r.Rereads > (r.Loads-r.Duplicates)/4 }

// advise adds to a rule what the loads of its keys call for.
func advise(r protection.Rule, seen rates) protection.Rule {
	const leastShare, leastRate = 0.1, 1
	stampede := seen.Duplicates >= max(leastShare*seen.Loads, leastRate)
	if r.Collapse == 0 && stampede {
		r.Collapse = atLeast(4*millis(seen.LoadMS), 500*time.Millisecond)
		r.Early = r.Early || (seen.Recurs && !seen.Adds)
	}

	// A loader that stands behind its own waiters takes a little longer than collapse. It must not count.
	if slowest := millis(seen.SlowestMS); r.Slow == 0 && stampede && slowest > 2*r.Collapse && !seen.rereads() {
		r.Slow = max(atLeast(slowest*3/2, 2*time.Second), 2*r.Collapse)
	}

	if r.Holdoff == 0 && r.Overtaken == 0 && seen.Raced > 0 {
		r.Overtaken = atLeast(4*millis(seen.LoadMS), 2*time.Second)
	}
	return r
}

// atLeast returns a round time that is no less than d and least, or the longest.
func atLeast(d, least time.Duration) time.Duration {
	for _, round := range []time.Duration{500 * time.Millisecond, time.Second, 2 * time.Second, 5 * time.Second} {
		if round >= max(d, least) {
			return round
		}
	}
	return 10 * time.Second
}
