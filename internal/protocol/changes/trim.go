package changes

import (
	"cmp"
	"slices"
)

// KeptWriters is how many Writers a position should list before it forgets the oldest. A rolling restart
// gives a slot two or three, and each costs about 15 bytes in a message.
const KeptWriters = 24

// Trim replaces the log up to a position by floors. That costs a copy nothing if it has seen the position.
// One that has not loses its entries when they meet.
func (h *History) Trim(upTo Position) {
	h.eachLog(upTo, (*log).trim)
}

func (h *History) eachLog(upTo Position, trim func(*log, Stamp)) {
	for _, last := range h.position.last {
		l := h.logs.of(last.Writer)
		trim(&l, upTo.seenOf(last))
		h.setLog(last.Writer, l)
	}
}

// Forget takes the oldest Writers out of the position, until only so many are left. reached is a position that
// the owner had right after an Advance, and that all holders have seen. A holder that has not forgets nothing.
//
// One floor of the owner stands for all that is forgotten. Whoever has seen the owner's stamp in reached has
// seen all that the owner knew then. So only what reached has whole can go, and no Writer with an open Doubt.
//
// Once the owner has such a floor, for whatever reason, the logs of the Writers that stay tell nothing more, and go
// too. Otherwise each of them would add its floors to each message. That happens soonest if reached is the position
// with which the owner opened the slot.
func (h *History) Forget(owner Writer, reached Position, keep int) {
	stamp := reached.Last(owner)
	if (stamp <= owner.Since) || (h.position.Last(owner) < stamp) {
		return
	}
	isCovered := func(last Dot) bool { return (last.Writer != owner) && (reached.seenOf(last) >= last.Stamp) }

	oldestFirst := slices.SortedFunc(slices.Values(h.position.last), func(a, b Dot) int { return cmp.Compare(a.Stamp, b.Stamp) })
	for _, last := range oldestFirst[:max(len(oldestFirst)-keep, 0)] {
		doubted := slices.ContainsFunc(h.doubts, func(d Doubt) bool { return d.At.Writer == last.Writer })
		if doubted || !isCovered(last) {
			break
		}

		h.position = h.position.without(last)
		h.addSweep(owner, floorAt(stamp, floor, Everything))
	}

	coversAll := func(s sweep) bool { return isFloor(s) && (s.scope == Everything) && (s.before >= stamp+ClearlyLater) }
	if !slices.ContainsFunc(h.logs.of(owner).sweeps, coversAll) {
		return
	}

	for _, last := range oldestFirst {
		if isCovered(last) {
			h.setLog(last.Writer, log{})
		}
	}
}

// TrimBefore is Trim for the changes before a stamp, whichever Writer has made them.
//
// The floor of a Writer whose changes are all that old moves up to its last stamp. Slots that have had the
// same owners then have equal histories, and can share one.
func (h *History) TrimBefore(stamp Stamp) {
	for _, last := range h.position.last {
		l := h.logs.of(last.Writer)
		l.trim(stamp - 1)
		if (last.Stamp < stamp) && (len(l.sweeps) > 0) {
			l.sweeps = roundUpFloors(l.sweeps, last.Stamp)
		}
		h.setLog(last.Writer, l)
	}
}

func roundUpFloors(sweeps []sweep, last Stamp) []sweep {
	var rounded log
	for _, s := range sweeps {
		if (s.kind == floor) || (s.kind == renewalFloor) {
			s = floorAt(last, s.kind, Everything)
		}
		rounded.add(s)
	}
	return rounded.sweeps
}

// Condense is Forget for the Writer that has opened the slot last. That has seen all else by its first stamp, unless
// h has learned more since.
func (h *History) Condense(keep int) {
	reached := h.position
	reached.last = slices.DeleteFunc(slices.Clone(reached.last), func(last Dot) bool { return last.Stamp > h.Writer.Since })
	if h.position.Last(h.Writer) > h.Writer.Since {
		h.Forget(h.Writer, reached.with(Dot{h.Writer, h.Writer.Since + 1}), keep)
	}
}
