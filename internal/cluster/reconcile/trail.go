package reconcile

import (
	"slices"

	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// Two holders have copies of one owner, which vanishes. Their positions say which is behind, and the other's trail
// says by which keys. Without those keys, all that it has is current at the further position. So the slot gets the
// entries of both, whichever was first or away.

// Trail has the keys of the latest changes that copies have got from their owner. It is immutable.
type Trail struct {
	Floor uint64   // changes up to this stamp may be missing
	Keys  []Posted // with stamps that are no lower than those of their changes
	// Second says that another holder had the first copies, so these may have been far from complete.
	Second bool
}

// HasTrail tells whether h is that of copies which can be joined with others of their owner.
func (h *History) HasTrail() bool {
	return slices.ContainsFunc(h.Gaps, func(g Gap) bool { return g.Trail != nil })
}

// WithoutTrails returns h as it is stored.
func (h History) WithoutTrails() History {
	if !h.HasTrail() {
		return h
	}

	h.Gaps = slices.Clone(h.Gaps)
	for i := range h.Gaps {
		h.Gaps[i].Trail = nil
	}

	return h
}

// arrears says that the copies in a branch are behind those of a gap.
type arrears struct {
	branch       int
	own, further Gap
	unnamed      bool // they go, since the trail does not reach back to them
}

// alignCopies gives copies that are behind the gap of the furthest ones, and returns what they must lose for that.
// If the owner's own branch is there, all give way to that.
func alignCopies(branches []Branch, covered func(Term) bool) (all []arrears) {
	for i := range branches {
		b := &branches[i]
		for at, own := range b.Gaps {
			if !own.Copied || (own.Heard == 0) || own.Mixed || own.Withheld || covered(own.Holder) {
				continue
			}

			further, entries := furthestCopies(branches, own)
			if further.Trail == nil {
				continue
			}

			// A new holder's trail begins with its refill. That must not cost the complete copies, which only stay as far behind as they are.
			unnamed := own.Heard < further.Trail.Floor
			if unnamed && further.Trail.Second && (b.Entries > 2*entries) {
				all = append(all, arrears{i, own, further, false})
				continue
			}

			all = append(all, arrears{i, own, further, unnamed})
			b.Gaps = slices.Clone(b.Gaps)
			b.Gaps[at] = Gap{Holder: further.Holder, At: further.At, Due: own.Due, Copied: true,
				Successor: further.Successor, Heard: further.Heard, Trail: further.Trail}
		}
	}

	return all
}

// after returns a time that is clearly later than the owner's change with a stamp. Stamps are on the owner's clock, but
// that has the pace of all others. The further copies may have taken over much later, if their holder stood still.
func (a *arrears) after(stamp uint64) int64 {
	sinceOwn := int64(stamp-a.own.Heard) / keylog.StampsPerMilli

	return min(a.own.At+sinceOwn, a.further.At) + clearlyLater + 1
}

// furthestCopies returns the gap with a trail that is furthest ahead of another, and the entries of its branch.
func furthestCopies(branches []Branch, behind Gap) (further Gap, entries int64) {
	for i := range branches {
		for _, g := range branches[i].Gaps {
			if (g.Trail != nil) && (g.Holder.Process == behind.Holder.Process) && (g.Heard > max(behind.Heard, further.Heard)) {
				further = g
				entries = branches[i].Entries
			}
		}
	}

	return further, entries
}

// catchUp removes the entries of b whose keys their owner has changed beyond their position.
func (f *Result) catchUp(b *Branch, a *arrears) {
	if f.Drop {
		return
	}

	f.earliest = 1
	f.Copies = f.Copies || ((f.Only == nil) && !b.hasChanges())
	f.Served = f.Served || (b.Linked && b.Live)
	f.Rules.add(RuleBehind)

	// As fading does, this spares edits too. A hot counter would else go on both sides, for one increment.
	if a.unnamed {
		f.keepOnly(b, max(a.after(a.further.Heard), b.timed()), false)
		return
	}

	written := map[uint32]int64{}
	for _, c := range b.Changes.Keys {
		written[c.Fingerprint] = c.Written
	}
	for _, change := range a.further.Trail.Keys {
		if (change.Stamp > a.own.Heard) && (written[change.Fingerprint] < max(a.after(change.Stamp), b.timed())) {
			f.remove(change.Fingerprint)
		}
	}
}

// format11 has the trails. No file has it.
func (c *coder) format11(r *Inventory) {
	var marked []uint64
	for i, p := range r.All() {
		if !c.reading && p.HasTrail() {
			marked = append(marked, uint64(i))
		}
	}
	if !c.appendix(11, marked != nil) {
		return
	}

	c.markedParts(r, marked, func(p *Part) {
		for j := range p.Gaps {
			c.trail(&p.Gaps[j].Trail)
		}
	})
}

func (c *coder) trail(t **Trail) {
	has := *t != nil
	c.flag(&has)
	if !has {
		return
	}

	// A writer gets copies, since others may be reading the Trail.
	var coded Trail
	if !c.reading {
		coded = **t
	}

	number(c, &coded.Floor)
	c.flag(&coded.Second)
	list(c, &coded.Keys, len(c.buf)/5, func(p *Posted) {
		beyond := p.Stamp - coded.Floor
		c.fingerprint(&p.Fingerprint)
		number(c, &beyond)
		if c.reading {
			p.Stamp = coded.Floor + beyond
		}
	})

	if c.reading {
		*t = &coded
	}
}
