package changes

import (
	"cmp"
	"slices"
)

// KeptWriters is how many Writers a position should list before it forgets the oldest. A rolling restart
// gives a slot two or three, and each costs about 15 bytes in a message.
const KeptWriters = 64

// Trim replaces the log up to a position by floors. That costs a copy nothing if it has seen the position.
// One that has not loses its entries when they meet.
func (h *History) Trim(upTo Position) {
	h.eachLog(upTo, (*log).trim)
}

// TrimRenewals is Trim for renewals alone. A copy that is behind them keeps its entries, and must ask for
// their deadlines.
func (h *History) TrimRenewals(upTo Position) {
	h.eachLog(upTo, func(l *log, stamp Stamp) {
		l.trimRecords(stamp, Everything, func(r Record) bool { return r.Kind == Renewed })
	})
}

// TrimUnclassed is Trim for the records of keys without a class, so that a bulk job costs no key that has one.
// The scope must have each key that had no class when one of these records was made.
func (h *History) TrimUnclassed(upTo Position, unclassed Scope) {
	h.eachLog(upTo, func(l *log, stamp Stamp) {
		l.trimRecords(stamp, unclassed, func(r Record) bool { return !r.Class })
	})
}

func (h *History) eachLog(upTo Position, trim func(*log, Stamp)) {
	for _, last := range h.position.last {
		l := h.logs[last.Writer]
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
	if !slices.ContainsFunc(h.logs[owner].sweeps, coversAll) {
		return
	}

	for _, last := range oldestFirst {
		if isCovered(last) {
			delete(h.logs, last.Writer)
		}
	}
}
