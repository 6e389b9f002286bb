package reconcile

import (
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// When an owner returns, the copies that took its place give way to its entries. But where a client has
// renewed a copy's TTL or edited it, the owner's entry goes as changed, and the copy is all that is left.
// It stays if it had all of the owner's changes of that key.

// Missed is what an owner knows of its changes that the holder of a slot's copies never acknowledged.
type Missed struct {
	Since int64           // from then on it may be any change
	Keys  map[uint32]bool // the earlier ones, by engine.Fingerprint
}

// yieldCopies lets the copies of a gap go, except for those that clients have changed and that are sound.
func (f *Result) yieldCopies(b *Branch, g Gap, branches []Branch) {
	missed, exact := b.missedBy(g, branches)

	stays := func(c engine.Change) bool {
		switch {
		case c.Blind || c.Written >= g.At:
			return true
		case exact:
			return !missed[c.Fingerprint]
		default: // kept copies may lack changes, so they only give way to those that are known
			return c.Written != 0 || (g.kept() && !missed[c.Fingerprint])
		}
	}

	only := map[uint32]bool{}
	for _, c := range b.Changes.Keys {
		if stays(c) && (f.Only == nil || f.Only[c.Fingerprint]) {
			only[c.Fingerprint] = true
		}
	}

	f.Only = only
	f.Drop = len(only) == 0
	f.Copies = true
	f.Rules.add(RuleCopiesYield)
}

// missedBy returns keys whose changes at their owner the copies of a gap may lack; exact says that there are no others.
func (b *Branch) missedBy(g Gap, branches []Branch) (keys map[uint32]bool, exact bool) {
	keys = map[uint32]bool{}
	since := int64(1)
	exact = b.Missed != nil && !g.Mixed
	if exact {
		since = b.Missed.Since
		for fingerprint := range b.Missed.Keys {
			keys[fingerprint] = true
		}
	}

	for i := range branches {
		owner := &branches[i]
		stop := owner.stop()
		waited := stop != nil && stop.Quiet && stop.Process == g.Holder.Process // for its copies, before it saved
		if !owner.Covers(g.Holder) || waited {
			continue
		}

		log := &owner.Changes
		exact = exact && max(log.Unlisted, log.LastFlush(), log.LastPurge()) < since
		for _, c := range log.Keys {
			if c.At >= since {
				keys[c.Fingerprint] = true
			}
		}
	}

	return keys, exact
}

// CopiedFrom returns the gap by which copies took the place of their owner; false unless there is exactly one.
func (h *History) CopiedFrom() (Gap, bool) {
	copied := func(g Gap) bool { return g.Copied }
	i := slices.IndexFunc(h.Gaps, copied)
	if i < 0 || slices.ContainsFunc(h.Gaps[i+1:], copied) {
		return Gap{}, false
	}

	return h.Gaps[i], true
}
