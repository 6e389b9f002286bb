// Package reconcile decides what survives when nodes meet that have served one slot without
// knowing of each other. There is one rule: an entry goes only because its key was changed
// elsewhere. Where that cannot be told, the entry is in doubt: it fades within ten minutes or,
// if it comes from a warm file, is withheld.
//
// The content of a slot is a Branch. A branch moves from owner to owner with its History and
// its change log; a node that opens a slot without being handed one starts another. Merge joins
// branches, Inventory carries them between nodes and into the warm file, and Recorder says when
// the engine has to list changed keys. A Roster says when a warm file is verified.
// internal/cluster/handoff/DESIGN.md has the proof.
//
// The package owns these values and their encoding.
// It never talks to a node, starts no goroutine and takes no lock. Times are ms on
// the local engine's clock. A History is immutable.
package reconcile

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// MaxTerms, maxGaps and maxHandovers bound a History.
const (
	MaxTerms     = 8
	maxGaps      = 4
	maxHandovers = 4
)

// Term says that a process has held a branch, at a point of its own count of Asks.
type Term struct{ Process, Ask uint64 }

// Final is the term of a process that has ended: it includes all of its others.
func Final(process uint64) Term { return Term{process, math.MaxUint64} }

// Gap stands for changes to a slot that a branch does not know.
type Gap struct {
	Holder Term  // who vanished with them; zero: nobody has a list of them
	At     int64 // entries that were written later are not concerned
	Due    int64 // when the others must be gone; 0: there are none, or they are copies that stay
	Copied bool  // those are copies of the holder's entries
	Mixed  bool  // and older entries from another branch have joined them
	// Successor is the first process that has held the branch since; 0: none has passed it on yet.
	Successor uint64
	// Heard is the position of the copies among the holder's changes; 0: that is unknown. See Missed.Posted.
	Heard uint64
	// Trail names the last changes before that position; nil: none are known.
	Trail *Trail
	// Withheld says that some of those come from a warm file, so that none is served.
	Withheld bool
	// Since, if not 0, is when Node stopped running: anybody may have served in its place.
	Since int64
	Node  uint64
}

// History says where a branch comes from.
type History struct {
	Born  int64  // no entry was written before; copies count as written when taken over
	Terms []Term // its latest holders, one term for each, the oldest first
	Gaps  []Gap

	Unverified Unverified
	// Restored is when the branch last came out of a warm file, and Saved when that was written. The times up
	// to then are right among themselves, but only as right as the wall clock beside those of other branches.
	Restored, Saved int64
	// Private is until when its nodes sought no other cluster than their own.
	Private int64
	// Brought and Voided are what is left of a newcomer's past; see newcomer.go.
	Brought Brought
	Voided  []Voided
	// After are processes that had ended before it was born. With Filed, it orders
	// branches without a clock; see order.go.
	After []uint64
	Filed Filed
	// FiledLater goes on from Filed: all changes up to the time of each come from its file or an earlier one.
	FiledLater []Filed

	// A holder that stops may keep entries that it has handed over, or tried to. Handovers says
	// in the next owner's branch when that was, and Given in the holder's.
	Handovers []Handover
	Given     []Given
}

// Given is the term in which a branch was handed over, and when that ended.
type Given struct {
	Term
	At int64
}

// Handover says when a process gave a branch up.
type Handover struct {
	Term // Ask is 0 if an earlier release has passed it on
	At   int64
	// Kept says that the process was stopping, and that its warm file is not back yet. Such a
	// handover and its term are forgotten last.
	Kept bool
	// Mixed says that entries have joined the branch which do not come from this handover.
	Mixed bool
}

// Branch is what one node knows of a slot.
type Branch struct {
	History
	Changes engine.Changes
	Entries int64   // that can be kept or taken, about; 0: none
	Live    bool    // it was served until now
	Stored  bool    // it comes from a warm file and has not been served since
	Roster  *Roster // of the process that has it; it travels as that of the inventory
	// Overtaken is when the merging node was flushed, if the branch's holder has not been yet; else 0.
	// OvertakenIn is the same for single databases.
	Overtaken   int64
	OvertakenIn []engine.DBFlush
	// Linked says that the merging node's cluster may have a twin, whose values are in no change log.
	Linked bool
	// Local says that its entries are at the merging node.
	Local bool
	// Lags say what the copies of this branch lack, should they have taken over.
	Lags []Lag
	// Missed is that for a branch of copies, once their owner has told the merging node; else nil.
	Missed *Missed
	// Unfetched are the imports that its holder had not finished. No merge passes them on.
	Unfetched []Unfetched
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
	return b.Entries > 0 || b.hasChanges()
}

// isLeftOver tells whether the entries stayed behind in a handover. Like those of a warm file, they
// must not be served without the changes of whoever had the slot since.
func (b *Branch) isLeftOver() bool { return len(b.Given) > 0 && !b.Live }

// usedBefore tells whether the branch may have entries or changes from before a time.
func (b *Branch) usedBefore(at int64) bool {
	early := func(t int64) bool { return t != 0 && t < at }
	return b.Used() && early(b.Born) || anyChange(&b.Changes, early)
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
	for len(terms) >= MaxTerms {
		oldest := max(0, slices.IndexFunc(terms, func(old Term) bool { return !h.awaitsFileOf(old.Process) }))
		terms = slices.Delete(terms, oldest, oldest+1)
	}
	h.Terms = append(terms, t)
	if open := func(g Gap) bool { return g.Holder.Process != 0 && g.Successor == 0 }; slices.ContainsFunc(h.Gaps, open) {
		h.Gaps = slices.Clone(h.Gaps)
		for i, g := range h.Gaps {
			if open(g) {
				h.Gaps[i].Successor = t.Process
			}
		}
	}
	return h
}

// HandedOver returns h as the next owner gets it.
func (h History) HandedOver(now Handover) History {
	outdated := func(o Handover) bool { return o.Process == now.Process || now.At-o.At > diedFor }
	h.Handovers = fewHandovers(append(slices.DeleteFunc(slices.Clone(h.Handovers), outdated), now))
	return h
}

// fewHandovers cuts a list down to maxHandovers in place. The oldest go, but for the last one those
// that are Kept stay longest.
func fewHandovers(all []Handover) []Handover {
	slices.SortStableFunc(all, func(x, y Handover) int { return cmp.Compare(x.At, y.At) })
	for len(all) > maxHandovers {
		oldest := max(0, slices.IndexFunc(all[:len(all)-1], func(o Handover) bool { return !o.Kept }))
		all = slices.Delete(all, oldest, oldest+1)
	}
	return all
}

func (h *History) awaitsFileOf(process uint64) bool {
	return slices.ContainsFunc(h.Handovers, func(o Handover) bool { return o.Kept && o.Process == process })
}

// FilesBack returns h as it is when the warm files of processes have been opened.
func (h History) FilesBack(processes []uint64) History {
	if !slices.ContainsFunc(processes, h.awaitsFileOf) {
		return h
	}
	h.Handovers = slices.Clone(h.Handovers)
	for i, o := range h.Handovers {
		h.Handovers[i].Kept = o.Kept && !slices.Contains(processes, o.Process)
	}
	return h
}

// LeftOver returns the history of the entries that stay behind when a branch with h was handed over at a time.
func (h History) LeftOver(at int64) History {
	h.Given = append(slices.Clip(h.Given), Given{h.Term(), at})
	return h
}

// timed returns from when the times in the log are right, since they have not been in a warm file.
func (h *History) timed() int64 {
	if h.Saved == 0 { // an earlier release does not tell
		return h.Restored
	}
	return h.Saved + 1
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

// With returns h with one more gap. Gaps of one holder become one, and so do the standstills of one node.
func (h History) With(g Gap) History { return h.adding(g).bounded() }

// adding is With, but for the bound.
func (h History) adding(g Gap) History {
	h.Gaps = slices.Clone(h.Gaps)
	if i := h.gapOf(g.Holder.Process); i >= 0 && g.Holder.Process != 0 {
		h.Gaps[i] = g.join(h.Gaps[i])
	} else if i := slices.IndexFunc(h.Gaps, g.stoodStillLike); i >= 0 {
		g.Since = min(g.Since, h.Gaps[i].Since)
		h.Gaps[i] = g.join(h.Gaps[i])
	} else {
		h.Gaps = append(h.Gaps, g)
	}
	return h
}

// stoodStillLike tells whether both gaps are standstills of one node. Whoever confirms the first confirms them all,
// while too many of them would become a gap that nobody can close.
func (g Gap) stoodStillLike(o Gap) bool { return g.Since != 0 && o.Since != 0 && g.Node == o.Node }

// bounded returns h with no more than maxGaps. The oldest are forgotten, since a later one puts in doubt
// all that they would. One for which entries are to fade joins the next.
func (h History) bounded() History {
	if len(h.Gaps) <= maxGaps {
		return h
	}
	h.Gaps = slices.Clone(h.Gaps)
	slices.SortStableFunc(h.Gaps, func(x, y Gap) int { return cmp.Compare(x.At, y.At) })
	for len(h.Gaps) > maxGaps {
		if oldest := h.Gaps[0]; oldest.Due != 0 {
			both := oldest.join(h.Gaps[1])
			h.Gaps[1] = Gap{At: both.At, Due: both.Due, Withheld: both.Withheld}
		} else if oldest.kept() {
			h.forgetBirth()
		}
		h.Gaps = h.Gaps[1:]
	}
	return h
}

func (g Gap) join(o Gap) Gap {
	if o.Copied && (!g.Copied || o.Heard < g.Heard) {
		if o.Heard > g.Heard { // a trail ends at its own position
			g.Trail = nil
		}
		g.Heard = o.Heard
	}
	if (g.Trail == nil) && (o.Heard >= g.Heard) {
		g.Trail = o.Trail
	}
	g.Holder.Ask, g.At, g.Copied = max(g.Holder.Ask, o.Holder.Ask), max(g.At, o.At), g.Copied || o.Copied
	g.Successor = cmp.Or(g.Successor, o.Successor)
	g.Withheld, g.Mixed = g.Withheld || o.Withheld, g.Mixed || o.Mixed
	if g.Due == 0 || o.Due != 0 && o.Due < g.Due {
		g.Due = o.Due
	}
	return g
}

// cleared returns g as it is when the entries that it puts in doubt are gone.
func (g Gap) cleared() Gap {
	g.Due, g.Copied, g.Mixed, g.Withheld = 0, false, false, false
	return g
}

// Without returns h without the gaps for which closed returns true.
func (h History) Without(closed func(Gap) bool) History {
	if slices.ContainsFunc(h.Gaps, closed) {
		h.Gaps = slices.DeleteFunc(slices.Clone(h.Gaps), closed)
	}
	return h
}
