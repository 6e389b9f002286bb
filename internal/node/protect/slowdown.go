package protect

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// This file notices that the database has slowed down. That is a guess, so it only leads to advice.

const (
	// Loads have slowed down if those of the last slowSpan ms take slowFactor times the usual, and leastSlow ms.
	slowSpan   = 20_000
	slowFactor = 3
	leastSlow  = 500
	// leastTimed is how many loads either time needs.
	leastTimed = 5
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

// slowdown returns that of a candidate's keys, unless they have grace or are exempt.
func (c candidate) slowdown(b *book) controlapi.Slowdown {
	if r := b.covering(c.Pattern); r != nil && (r.Grace > 0 || r.Exempts()) {
		return controlapi.Slowdown{}
	}

	return c.seen.Slowdown
}
