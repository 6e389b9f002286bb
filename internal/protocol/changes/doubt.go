package changes

import (
	"cmp"
	"math"
	"slices"
)

// Doubt says that entries may have missed changes that nobody can name. It concerns those that were not set
// or created since it began. It is part of a History, so it reaches the followers and outlasts a takeover.
//
// The log alone tells which entries are that new. If it is trimmed, they come into doubt too.
type Doubt struct {
	At     Dot // names it; a History that has seen this Dot and lacks the Doubt has ended it
	Scope  Scope
	Hides  bool  // the entries are misses; otherwise they are served, and fade
	before Stamp // it spares entries that were set or created at this stamp or later
}

// notBegun is Doubt.before until an owner serves with the Doubt.
const notBegun Stamp = math.MaxInt64

func (d Doubt) compare(at Dot) int {
	return cmp.Or(d.At.Writer.compare(at.Writer), cmp.Compare(d.At.Stamp, at.Stamp))
}

func findDoubt(doubts []Doubt, at Dot) (index int, has bool) {
	return slices.BinarySearchFunc(doubts, at, Doubt.compare)
}

// Doubts returns those that have not ended.
func (h *History) Doubts() []Doubt { return slices.Clone(h.doubts) }

// Follow notes that the holder has agreed to a new owner, and will get its changes. If that owner dies,
// this copy takes over as it is, however few of them have arrived.
func (h *History) Follow(owner Writer) {
	h.position = h.position.with(owner.first())
}

// Await notes that an owner serves, and that the holder does not get its changes: it has no copy, or is about
// to save it. Older entries are then hidden, until a copy turns up that has followed that owner.
//
// That needs no rule of its own. The Doubt has the owner's first Dot, which every follower has seen.
func (h *History) Await(owner Writer) Dot {
	h.Follow(owner)
	h.insertDoubt(Doubt{At: owner.first(), Hides: true, before: notBegun})

	return owner.first()
}

// hasFollowed tells whether h has been a follower of a Writer or has met one, and does not await it.
func (h *History) hasFollowed(w Writer) bool {
	_, awaits := findDoubt(h.doubts, w.first())

	return !awaits && (h.position.Last(w) > 0)
}

// Fade marks the entries that the owner has now in a scope. It removes them little by little, and then calls Enforce.
func (h *History) Fade(owner Writer, now Stamp, scope Scope) Dot {
	return h.doubt(owner, now, Doubt{Scope: scope, before: notBegun})
}

func (h *History) doubt(owner Writer, now Stamp, d Doubt) Dot {
	d.At = Dot{owner, h.Advance(owner, now)}
	d.before = min(d.before, d.At.Stamp)
	h.insertDoubt(d)

	return d.At
}

func (h *History) insertDoubt(d Doubt) {
	if i, has := findDoubt(h.doubts, d.At); !has {
		h.doubts = slices.Insert(h.doubts, i, d)
	}
}

// Show lets the entries that a Doubt hides be served, and fade. The Doubt keeps its name, so whatever would
// have ended it still does.
func (h *History) Show(at Dot) {
	if i, has := findDoubt(h.doubts, at); has {
		h.doubts[i].Hides = false
	}
}

// Trust ends a Doubt, and lets its entries stay. Changes that they have missed are undone.
func (h *History) Trust(at Dot) {
	h.doubts = slices.DeleteFunc(h.doubts, func(d Doubt) bool { return d.At == at })
}

// Enforce ends a Doubt by a change that outdates its entries in all copies, except those that have followed the
// Writer that it awaits. The owner removes its own in the same step.
func (h *History) Enforce(owner Writer, now Stamp, at Dot) {
	i, has := findDoubt(h.doubts, at)
	if !has {
		return
	}

	stamp := h.Advance(owner, now)
	s := sweep{stamp: stamp, kind: removal, scope: h.doubts[i].Scope, before: h.doubts[i].before}
	if at == at.Writer.first() {
		s.kind = writeOff
		s.lost = at.Writer
	}

	h.addSweep(owner, s)
	h.Trust(at)
}

// uniteDoubts returns the doubts that neither History has ended.
func uniteDoubts(a, b *History) (united []Doubt) {
	for _, d := range slices.Concat(a.doubtsNotEndedBy(b), b.doubtsNotEndedBy(a)) {
		i, has := findDoubt(united, d.At)
		if has {
			united[i].before = min(united[i].before, d.before)
			united[i].Hides = united[i].Hides && d.Hides
		} else {
			united = slices.Insert(united, i, d)
		}
	}

	return united
}

func (h *History) doubtsNotEndedBy(other *History) []Doubt {
	return slices.DeleteFunc(h.Doubts(), func(d Doubt) bool {
		last := Dot{d.At.Writer, h.position.Last(d.At.Writer)}
		_, has := findDoubt(other.doubts, d.At)

		return !has && (other.position.seenOf(last) >= d.At.Stamp)
	})
}
