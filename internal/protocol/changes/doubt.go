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

	// The rest tells the holder when to end it.
	Cause Cause
	Of    uint64 // the node of Standstill, the process of Stop
	Since Stamp  // when the Standstill began
	Due   Stamp  // when the entries must be gone; 0: it concerns none yet
}

// Cause is the reason for a Doubt.
type Cause uint8

const (
	// Unlisted says that a log was trimmed.
	Unlisted Cause = iota

	// Vanished says that the Writer of the Doubt's Dot may have made changes that no copy has.
	Vanished

	// Standstill says that the holder did not run, and anybody may have served in its place.
	Standstill

	// Stop says that the entries come from a file which is not verified.
	Stop
)

// Before returns from which stamp on the entries that are set or created are beyond the Doubt.
func (d Doubt) Before() Stamp { return d.before }

// EditDoubts lets a function change the Hides and Due of each Doubt.
func (h *History) EditDoubts(edit func(d *Doubt)) {
	for i := range h.doubts {
		edit(&h.doubts[i])
	}
}

// Suspect puts the entries from before a stamp in doubt, in this copy and in those that learn from it. name is a Writer
// that changes nothing. Other copies, which have never listed it, lose nothing when the Doubt is enforced.
func (h *History) Suspect(name Writer, before Stamp, d Doubt) {
	h.Follow(name)
	d.At = name.first()
	d.before = before
	h.insertDoubt(d)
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
	h.insertDoubt(Doubt{At: owner.first(), Hides: true, before: notBegun, Cause: Vanished})

	return owner.first()
}

// Awaits tells whether a Doubt is about the changes of a process.
func (h *History) Awaits(process uint64) bool {
	return slices.ContainsFunc(h.doubts, func(d Doubt) bool { return (d.Cause == Vanished) && (d.At.Writer.Process == process) })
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
	switch h.doubts[i].Cause {
	case Vanished:
		s.kind = writeOff
		s.lost = at.Writer
	case Standstill, Stop:
		s.kind = ofFollowers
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
			united[i].Due = min(cmp.Or(united[i].Due, d.Due), cmp.Or(d.Due, united[i].Due))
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

		followed := (d.Cause == Vanished) && other.HasFollowed(d.At.Writer)
		return followed || (!has && (other.position.seenOf(last) >= d.At.Stamp))
	})
}

// HasFollowed tells whether h has been a follower of a Writer or has met one, and does not await it.
//
// A member that only agrees does not learn when the asker opens the slot. But a process takes all that it knows of
// a slot from one of its Writers to the next, so any stamp of that process from Since on will do.
func (h *History) HasFollowed(w Writer) bool {
	return slices.ContainsFunc(h.position.last, func(last Dot) bool {
		_, isName := findDoubt(h.doubts, last.Writer.first())
		return (last.Writer.Process == w.Process) && (last.Stamp >= w.Since) && !isName
	})
}
