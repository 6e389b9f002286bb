package protect

import (
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// This file notices that the database has slowed down. That is a guess, so it only leads to advice.

const (
	// Loads have slowed down if those of the last slowSpan ms take slowFactor times the usual, and leastSlow ms.
	slowSpan   = 20_000
	slowFactor = 3
	leastSlow  = 500
	// leastTimed is how many loads either time needs.
	leastTimed = 5

	offeredGrace = 10 * time.Minute
)

// slowdownOf compares the latest loads with earlier ones. Many of those may be slow already, so their
// lower quartile stands for the usual.
func slowdownOf(episodes []episode, now int64) controlapi.Slowdown {
	var earlier, latest []int64
	for _, e := range episodes {
		switch {
		case e.stored == 0 || e.missed == 0:
		case now-e.stored > slowSpan:
			earlier = append(earlier, e.took())
		default:
			latest = append(latest, e.took())
		}
	}

	if min(len(earlier), len(latest)) < leastTimed {
		return controlapi.Slowdown{}
	}

	slices.Sort(earlier)
	slices.Sort(latest)

	// Where quick and slow queries are always mixed, the quick ones must have slowed down too.
	d := controlapi.Slowdown{UsualMS: earlier[len(earlier)/4], NowMS: latest[len(latest)/4]}
	if d.NowMS < max(slowFactor*d.UsualMS, leastSlow) {
		return controlapi.Slowdown{}
	}

	return d
}

// slowdown returns that of a prefix, with a rule for one of its shapes. Keys that are exempt have none.
func (c candidate) slowdown(all uses) controlapi.Slowdown {
	d := c.seen.Slowdown
	r := all.book.covering(c.Pattern)
	if d.NowMS == 0 || (r != nil && r.Exempts()) {
		return controlapi.Slowdown{}
	}

	for _, shape := range c.narrower {
		if d.Offer == "" && shape.seen.LoadMS >= leastSlow && shape.holdsOnlyRows(all) {
			d.Offer = shape.graceRule(all.book, d.UsualMS)
		}
	}

	return d
}

// holdsOnlyRows is stricter than the test for other advice, because grace changes what readers get.
func (c candidate) holdsOnlyRows(all uses) bool {
	shapes := all.under(c.Pattern)
	if c.tooWide || len(all.silent) > 0 || len(shapes) != 1 {
		return false
	}

	// What is looked up by a token often grants access. Django's is the hash of a URL.
	u := shapes[0]
	return u.use() == "" && (!u.hasToken() || strings.Contains(u.Shape, djangoPages))
}

// graceRule adds grace to the candidate's present rule. It returns "" if the operator has decided already.
func (c candidate) graceRule(b *book, usualMS int64) string {
	var offer protection.Rule
	if current := b.covering(c.Pattern); current != nil {
		if current.Grace > 0 || current.Exempts() {
			return ""
		}
		offer = current.Rule
	}

	if offer.Collapse == 0 {
		offer.Collapse = atLeast(4*millis(usualMS), 500*time.Millisecond)
	}

	offer.Pattern = c.Pattern
	offer.Grace = offeredGrace
	offer.WhenOutage = true
	return offer.String()
}
