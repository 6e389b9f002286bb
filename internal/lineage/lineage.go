// Package lineage decides what survives when nodes meet that have served one slot without
// knowing of each other. There is one rule: an entry goes only because its key was changed
// elsewhere. Where that cannot be told, the entry fades: it is removed within ten minutes.
//
// The content of a slot is a Branch. A branch moves from owner to owner with its History and
// its change log; a node that opens a slot without being handed one starts another. Merge joins
// branches, Report carries them between nodes and into the warm file, and Recorder says when
// the engine has to list changed keys. internal/handoff/DESIGN.md has the proof.
//
// The package owns these values and their encoding.
// It never talks to a node, starts no goroutine and takes no lock. Times are ms on
// the local engine's clock. A History is immutable.
package lineage

import (
	"math"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/engine"
)

const (
	// FadeFor is how long an entry that may be out of date lives on at most. It leaves a
	// margin to the ten minutes that users are promised.
	FadeFor = 10*time.Minute - 10*time.Second
	// Grace is how long fading waits for a process that may still bring the missing changes.
	Grace = 5 * time.Minute

	// MaxTerms and maxGaps bound a History.
	MaxTerms = 8
	maxGaps  = 4
)

// Term says that a process has held a branch, at a point of its own count of Asks.
type Term struct{ Process, Ask uint64 }

// Final is the term of a process that has ended: it includes all of its others.
func Final(process uint64) Term { return Term{process, math.MaxUint64} }

// Gap stands for changes to a slot that a branch does not know.
type Gap struct {
	Holder Term  // who vanished with them; zero: nobody has a list of them
	At     int64 // entries that were written later are not concerned
	Due    int64 // when the others must be gone; 0: there are none
	Copied bool  // those are copies of the holder's entries
	// Since, if not 0, is when Node stopped running: anybody may have served in its place.
	Since int64
	Node  uint64
}

// History says where a branch comes from.
type History struct {
	Born  int64  // no entry was written before; copies count as written when taken over
	Terms []Term // its latest holders, one term for each, the oldest first
	Gaps  []Gap
}

// Branch is what one node knows of a slot.
type Branch struct {
	History
	Changes engine.Changes
	Entries int64 // that can be kept or taken, about; 0: none
	Live    bool  // it was served until now
	Stored  bool  // it comes from a warm file and has not been served since
}

// Unknown is a branch of a process whose release keeps no change log.
func Unknown(process uint64, now int64) Branch {
	return Branch{History: History{Born: 1, Terms: []Term{Final(process)}}, Changes: engine.Changes{Unlisted: now}}
}

// Copies is the history of copies that take the place of their vanished original.
func Copies(of Term, now int64) History {
	return History{Born: now, Gaps: []Gap{{Holder: of, At: now, Due: now + FadeFor.Milliseconds(), Copied: true}}}
}

// Used tells whether the branch has entries, or can make others out of date.
func (b *Branch) Used() bool {
	return b.Entries > 0 || len(b.Changes.Keys) > 0 || b.Changes.Unlisted != 0 || b.Changes.Flushed != 0
}

// HeldBy returns h with t as its latest term.
func (h History) HeldBy(t Term) History {
	terms := make([]Term, 0, len(h.Terms)+1)
	for _, old := range h.Terms {
		if old.Process != t.Process {
			terms = append(terms, old)
		} else {
			t.Ask = max(t.Ask, old.Ask)
		}
	}
	h.Terms = append(terms[max(0, len(terms)+1-MaxTerms):], t)
	return h
}

// Covers tells whether the branch includes what a process held in a term.
func (h *History) Covers(t Term) bool {
	return slices.ContainsFunc(h.Terms, func(own Term) bool { return own.Process == t.Process && own.Ask >= t.Ask })
}

// Term is the latest term.
func (h *History) Term() Term {
	if len(h.Terms) == 0 {
		return Term{}
	}
	return h.Terms[len(h.Terms)-1]
}

// Continues tells whether h is a later state of the branch with history old.
func (h *History) Continues(old *History) bool { return h.Covers(old.Term()) }

// HasCopies tells whether entries are copies that have taken the place of their original.
func (h *History) HasCopies() bool {
	return slices.ContainsFunc(h.Gaps, func(g Gap) bool { return g.Copied })
}

func (h *History) gapOf(process uint64) int {
	return slices.IndexFunc(h.Gaps, func(g Gap) bool { return g.Holder.Process == process })
}

// With returns h with one more gap. Gaps of one holder become one. Of too many the oldest
// is forgotten, unless entries are to fade for it: then it joins the next.
func (h History) With(g Gap) History {
	h.Gaps = slices.Clone(h.Gaps)
	if i := h.gapOf(g.Holder.Process); i >= 0 && g.Holder.Process != 0 {
		h.Gaps[i] = g.join(h.Gaps[i])
		return h
	}
	if h.Gaps = append(h.Gaps, g); len(h.Gaps) > maxGaps {
		if oldest := h.Gaps[0]; oldest.Due != 0 {
			both := oldest.join(h.Gaps[1])
			h.Gaps[1] = Gap{At: both.At, Due: both.Due}
		}
		h.Gaps = h.Gaps[1:]
	}
	return h
}

func (g Gap) join(o Gap) Gap {
	g.Holder.Ask, g.At, g.Copied = max(g.Holder.Ask, o.Holder.Ask), max(g.At, o.At), g.Copied || o.Copied
	if g.Due == 0 || o.Due != 0 && o.Due < g.Due {
		g.Due = o.Due
	}
	return g
}

// Without returns h without the gaps for which closed returns true.
func (h History) Without(closed func(Gap) bool) History {
	if slices.ContainsFunc(h.Gaps, closed) {
		h.Gaps = slices.DeleteFunc(slices.Clone(h.Gaps), closed)
	}
	return h
}

// Fade says that the entries written before a time go, evenly between Start and Due.
type Fade struct{ Before, Start, Due int64 }

// Fade returns what the gaps ask for next; false if no entry is in doubt. A gap that is due
// much later has its turn afterwards.
func (h *History) Fade() (Fade, bool) {
	f := Fade{Start: math.MaxInt64, Due: math.MaxInt64}
	for _, g := range h.Gaps {
		if g.Due != 0 {
			f.Due = min(f.Due, g.Due)
		}
	}
	for _, g := range h.Gaps {
		if g.Due == 0 || g.Due-f.Due > Grace.Milliseconds()/2 {
			continue
		}
		start := g.Due - FadeFor.Milliseconds()
		if g.Holder.Process != 0 || g.Since != 0 {
			start += Grace.Milliseconds()
		}
		f.Before, f.Start = max(f.Before, g.At), min(f.Start, start)
	}
	return f, f.Due != math.MaxInt64
}

// Faded returns h as it is when its Fade is complete. Holders stay on record: a branch that
// is met later may have entries from before they vanished.
func (h History) Faded() History {
	f, _ := h.Fade()
	out := History{Born: max(h.Born, f.Before), Terms: h.Terms}
	for _, g := range h.Gaps {
		if g.At > f.Before {
			out.Gaps = append(out.Gaps, g)
		} else if g.Holder.Process != 0 {
			out.Gaps = append(out.Gaps, Gap{Holder: g.Holder, At: g.At})
		}
	}
	return out
}
