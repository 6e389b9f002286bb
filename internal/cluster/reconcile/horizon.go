package reconcile

import (
	"cmp"
	"slices"
)

// horizon says which changes of another branch count against the entries of one: those from these times on.
type horizon struct {
	listed, unlisted, flushed int64
	// timed is from when the one's own writes have times that can be compared with the other's.
	timed int64
	// ordered is from when the other's changes may be later than the one's writes that are not timed.
	ordered int64
	// rewritten is from when listed changes also count against keys that the one has written.
	rewritten int64
}

func from(t int64) horizon { return horizon{listed: t, unlisted: t, flushed: t} }

// timedAt returns from when the one's writes can be compared with a change of the other.
func (h *horizon) timedAt(change int64) int64 {
	if change < h.ordered {
		return 0
	}
	return h.timed
}

// outlasting returns from when a write is clearly later than a change of the other.
func (h *horizon) outlasting(change int64) int64 {
	return max(change+clearlyLater+1, h.timedAt(change))
}

func (h *horizon) notBefore(t int64) {
	h.listed, h.unlisted, h.flushed = max(h.listed, t), max(h.unlisted, t), max(h.flushed, t)
}

// horizonOf finds from when the changes of other count against b. As a rule that is since b was
// born. Times from a warm file are not relied on where a wrong wall clock could keep an old value.
func horizonOf(now int64, b, other *Branch, covered func(Term) bool, rules *Rules) horizon {
	var h horizon
	handedOver, isLeftOver := b.leftBehindBy(other)
	switch {
	case isLeftOver:
		// Both times are on the other's clock. An unlisted change at that very moment came
		// before, since the next owner lists while it imports.
		h = horizon{listed: handedOver, unlisted: handedOver + 1, flushed: handedOver, timed: b.timed()}
		rules.add(RuleLeftOver)
	case b.followsFile(other), b.absorbed(other):
		h = from(never)
		rules.add(RuleStoppedBefore)
	case b.untimed(now) && !b.outlived(other):
		h = from(1)
		h.timed = b.timedBeside(other)
		rules.add(RuleAnyTime)
	case b.untimed(now): // what was changed since counts in any case
		ordered := min(b.outlivedUntil(other), other.stoodInFor(b))
		h = from(min(b.Born, ordered))
		h.timed, h.ordered = b.timed(), ordered
	default:
		// A stand-in may have restarted with a wrong clock. Its times are still right among themselves.
		h = from(min(b.Born, other.stoodInFor(b)))
	}
	if until := b.followsUntil(other); !isLeftOver && until != 0 {
		h.notBefore(until + 1)
		rules.add(RuleStoppedBefore)
	}
	// Copies were written before their branch was born, so every change counts against them. But not those from
	// before a handover that they have been through: they have got these.
	isCopy := func(g Gap) bool { return g.Copied && (!covered(g.Holder) || b.blended() || g.Mixed) }
	if !isLeftOver && slices.ContainsFunc(b.Gaps, isCopy) {
		// A process that saves has waited for its copies, so what clients made of them since is sound.
		if other.Stored {
			h.rewritten = h.listed
		} else if other.Restored != 0 {
			h.rewritten = min(h.listed, other.timed())
		}
		h.listed = 1
	}
	if at := b.sharedHandover(other); !isLeftOver && at != 0 {
		h.notBefore(at + 1)
	}
	if taken := b.takenAt(other); taken != never { // it has judged them by the earlier ones
		h.listed = max(h.listed, taken)
		h.unlisted = max(h.unlisted, taken)
	}
	if _, isHeir := other.leftBehindBy(b); isHeir {
		first := slices.MinFunc(other.Given, func(x, y Given) int { return cmp.Compare(x.At, y.At) })
		h.notBefore(first.At + 1) // b has got the earlier ones with the branch
	}
	h.notBefore(other.repeatsUntil(b))
	h.flushed = max(h.flushed, b.Brought.Met) // the host's earlier ones were not meant for a newcomer
	return h
}

// leftBehindBy tells whether b's entries stayed behind when other was handed over, and when
// that was on other's clock: at the beginning of time if it has forgotten.
func (b *Branch) leftBehindBy(other *Branch) (at int64, ok bool) {
	at = never
	for _, t := range b.Given {
		if !other.Covers(t.Term) || slices.ContainsFunc(other.Given, func(g Given) bool { return g.Term == t.Term }) {
			return 0, false
		}
		i := slices.IndexFunc(other.Handovers, func(h Handover) bool { return h.Process == t.Process })
		if i < 0 {
			return 0, true
		}
		at = min(at, other.Handovers[i].At)
	}
	return at, len(b.Given) > 0
}

// untimed tells whether the branch has entries from a warm file whose age may be wrong.
func (h *History) untimed(now int64) bool { return h.Restored != 0 && now-h.Restored < diedFor }

// stop returns the stop that a branch from a warm file comes from; nil for any other.
func (b *Branch) stop() *Stop {
	if !b.Stored || b.Roster == nil || b.Roster.Last.Process == 0 {
		return nil
	}
	return &b.Roster.Last
}

// absorbed tells whether other comes from an old copy of a warm file that has gone into b before.
func (b *Branch) absorbed(other *Branch) bool {
	s := other.stop()
	return s != nil && len(b.Given) == 0 && b.Covers(Final(s.Process))
}

// stoodInFor tells when, by its own times, b was opened in the place of a holder of other; or never.
func (b *Branch) stoodInFor(other *Branch) int64 {
	at := int64(never)
	for _, t := range other.Terms {
		if i := b.gapOf(t.Process); i >= 0 {
			at = min(at, b.Gaps[i].At)
		}
	}
	return at
}

// outlived tells whether other comes from the warm file of a process that had ended when b was saved.
// That says nothing of older entries which have joined b, and wait for that very file.
func (b *Branch) outlived(other *Branch) bool {
	if slices.ContainsFunc(b.Gaps, func(g Gap) bool { return g.Withheld && other.Covers(g.Holder) }) {
		return false
	}
	ended := func(t Term) bool { return b.knowsEnd(t.Process) }
	// Members that restart in quick succession may never account for it. But it had stopped before they did.
	s := other.stop()
	beforeMembers := s != nil && s.Quiet && slices.ContainsFunc(other.Roster.Ending().Members, b.sawEnd)
	return beforeMembers || other.cameBack() != 0 && slices.ContainsFunc(other.Terms, ended)
}

// outlivedUntil is for an other that b has outlived. It returns from when that may have gone on beside b.
func (b *Branch) outlivedUntil(other *Branch) int64 {
	outlived := func(f Filed) bool { return b.knowsEnd(f.Process) || slices.ContainsFunc(f.Members, b.sawEnd) }
	files := other.files()
	for i := 0; i < len(files) && outlived(files[i]); i++ {
		last := i == len(files)-1
		if last && !other.Stored || !last && !outlived(files[i+1]) {
			return files[i].Until + 1
		}
	}
	if other.Stored {
		return never
	}
	return cmp.Or(other.timed(), other.cameBack())
}

// knowsEnd tells whether b has taken the place of a process, or has been saved after its end.
func (b *Branch) knowsEnd(process uint64) bool { return b.gapOf(process) >= 0 || b.sawEnd(process) }

// sawEnd tells whether a process had ended when the warm file of b's node was written.
func (b *Branch) sawEnd(process uint64) bool {
	return b.Roster != nil && slices.Contains(b.Roster.Last.SeenEnded, process)
}

// sharedHandover returns the time, for other, of the latest handover that both branches come from; or 0.
// Its earlier changes are those of b too. They have taken two ways if the giver's file has them, or
// if the taker stopped before it had acknowledged them.
func (b *Branch) sharedHandover(other *Branch) int64 {
	for _, o := range slices.Backward(other.Handovers) {
		if o.Ask != 0 && b.comesFrom(o.Term) {
			return o.At
		}
	}
	return 0
}

// comesFrom tells whether all entries of b were handed over in a term, or written later.
func (b *Branch) comesFrom(t Term) bool {
	return slices.ContainsFunc(b.Handovers, func(o Handover) bool { return o.Term == t && !o.Mixed })
}
