package reconcile

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// clearlyLater is by how many ms a write must follow a change elsewhere to count as the later
// one: more than clocks drift apart, and than a client takes to load what it then stores.
const clearlyLater = 2000

// never is a time that no change has.
const never = math.MaxInt64

// judge holds the entries of branch i against what the others have changed.
func judge(now int64, branches []Branch, i int, covered func(Term) bool) (f Result) {
	b := &branches[i]
	if b.Entries == 0 && len(b.Handovers) == 0 {
		return Result{Drop: true}
	}
	for j := range branches {
		if other := &branches[j]; j != i && (other.hasChanges() || b.voidedFor(other) != 0) {
			h := horizonOf(now, b, other, covered, &f.Rules)
			f.against(b.withLaterWrites(other, h.timed), other, h)
		}
	}
	if b.Entries == 0 {
		return Result{Drop: true, earliest: f.earliest}
	}
	if b.Overtaken != 0 {
		f.keepOnly(b, b.Overtaken+1, true)
	}
	for _, flush := range b.OvertakenIn {
		f.keepOnlyIn(flush.DB, b, flush.At+1)
	}
	// Copies give way to their original, whose last changes they may lack.
	for _, g := range b.Gaps {
		incomplete := func(o Branch) bool { return o.Covers(g.Holder) && !o.listsAll() }
		switch {
		case !g.Copied || !covered(g.Holder):
		case b.blended(): // only a complete log of the original can tell which are out of date
			f.Unsure = f.Unsure || slices.ContainsFunc(branches, incomplete)
		case g.Mixed && !slices.ContainsFunc(branches, incomplete):
		default:
			f.keepOnly(b, 1, false)
			f.Copies = true
			f.Rules.add(RuleCopiesYield)
		}
	}
	if !f.Drop && b.mayHaveOldTwinValues(branches) {
		f.keepOnly(b, 1, false)
		f.Copies = true
		f.Rules.add(RuleTwinValues)
	}
	if f.earliest == 0 && len(branches) > 1 {
		f.Rules.add(RuleUntouched)
	}
	return f
}

// mayHaveOldTwinValues tells whether b was opened in the place of a holder that was only cut off. The twin may not
// have heard of that holder's last changes, and have given b the values from before.
func (b *Branch) mayHaveOldTwinValues(branches []Branch) bool {
	if !b.Linked || b.blended() {
		return false
	}
	return slices.ContainsFunc(b.Gaps, func(g Gap) bool {
		return g.precedesEntries() && slices.ContainsFunc(branches, func(o Branch) bool {
			s := o.stop()
			return o.Covers(g.Holder) && (s == nil || !s.Quiet)
		})
	})
}

// blended tells whether copies in b cannot be told from its other entries.
func (b *Branch) blended() bool { return b.Changes.Unlisted >= b.Born }

// listsAll tells whether the log of b names every key that was ever changed in it.
func (b *Branch) listsAll() bool {
	return b.Changes.Unlisted == 0 && b.Changes.Flushed == 0 && len(b.Changes.FlushedDBs) == 0
}

func (b *Branch) hasChanges() bool {
	return len(b.Changes.Keys) > 0 || b.Changes.Unlisted != 0 || b.Changes.LastFlush() != 0 || len(b.Changes.Purges) > 0
}

// horizon says which changes of another branch count against the entries of one: those from these times on.
type horizon struct {
	listed, unlisted, flushed int64
	// timed is from when the one's own writes have times that can be compared with the other's.
	timed int64
	// rewritten is from when listed changes also count against keys that the one has written.
	rewritten int64
}

func from(t int64) horizon { return horizon{listed: t, unlisted: t, flushed: t} }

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
		h = horizon{listed: handedOver, unlisted: handedOver + 1, flushed: handedOver, timed: b.Restored}
		rules.add(RuleLeftOver)
	case b.followsFile(other), b.absorbed(other):
		h = from(never)
		rules.add(RuleStoppedBefore)
	case b.untimed(now) && !b.outlived(other):
		h = from(1)
		h.timed = b.Restored
		rules.add(RuleAnyTime)
	case b.untimed(now) && !other.Stored: // what was changed since other came back counts in any case
		h = from(min(b.Born, other.cameBack(), other.stoodInFor(b)))
	default:
		// A stand-in may have restarted with a wrong clock. Its times are still right among themselves.
		h = from(min(b.Born, other.stoodInFor(b)))
	}
	if until := b.followsUntil(other); !isLeftOver && until != 0 {
		h.notBefore(until + 1)
		rules.add(RuleStoppedBefore)
	}
	if at := b.sharedHandover(other); !isLeftOver && at != 0 {
		h.notBefore(at + 1)
	}
	// Copies were written before their branch was born, so every change counts against them.
	if slices.ContainsFunc(b.Gaps, func(g Gap) bool { return g.Copied && (!covered(g.Holder) || b.blended() || g.Mixed) }) {
		if other.Stored { // it has waited for its copies, so what clients made of them since is sound
			h.rewritten = h.listed
		}
		h.listed = 1
	}
	if _, isHeir := other.leftBehindBy(b); isHeir {
		first := slices.MinFunc(other.Given, func(x, y Given) int { return cmp.Compare(x.At, y.At) })
		h.notBefore(first.At + 1) // b has got the earlier ones with the branch
	}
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
func (b *Branch) untimed(now int64) bool { return b.Restored != 0 && now-b.Restored < diedFor }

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
	ended := func(t Term) bool { return b.gapOf(t.Process) >= 0 || b.sawEnd(t.Process) }
	// Members that restart in quick succession may never account for it. But it had stopped before they did.
	s := other.stop()
	return other.cameBack() != 0 && slices.ContainsFunc(other.Terms, ended) || s != nil && s.Quiet && slices.ContainsFunc(s.Members, b.sawEnd)
}

// sawEnd tells whether a process had ended when the warm file of b's node was written.
func (b *Branch) sawEnd(process uint64) bool {
	return b.Roster != nil && slices.Contains(b.Roster.Last.SeenEnded, process)
}

// against applies the changes of other within a horizon to the entries of b.
func (f *Result) against(b, other *Branch, h horizon) {
	counts := func(at, since int64) bool {
		if at == 0 || at < since {
			return false
		}
		if f.earliest == 0 || at < f.earliest {
			f.earliest = at
		}
		return true
	}
	if counts(other.Changes.Flushed, h.flushed) {
		f.keepOnly(b, max(other.Changes.Flushed+1, h.timed), true)
		f.Rules.add(RuleFlushed)
		if !f.Drop {
			f.Rules.add(RuleAfterFlush)
		}
	}
	for _, flush := range other.Changes.FlushedDBs {
		if counts(flush.At, h.flushed) {
			f.keepOnlyIn(flush.DB, b, max(flush.At+1, h.timed))
			f.Rules.add(RuleFlushedDB)
		}
	}
	f.purge(b, other.Changes.Purges, h.timed, func(p engine.Purge) bool { return counts(p.At, h.listed) })
	if at := b.voidedFor(other); counts(at, h.unlisted) {
		f.keepOnly(b, max(at+1, h.timed), false)
		f.Rules.add(RuleVoided)
	}
	switch {
	case !counts(other.Changes.Unlisted, h.unlisted):
	case b.Withheld(0) != 0 && b.hasLaterWrites(): // the others would not be allowed to fade anyway
		f.keepOnly(b, never, true)
		f.Rules.add(RuleUnlistedFile)
	default:
		f.Unsure = true
	}
	var stored map[uint32]int64 // when keys got values that owe nothing to older ones
	var rewritten map[uint32]bool
	if h.rewritten > h.listed {
		rewritten = b.written(max(b.Born, 1), false, nil)
	}
	for _, c := range other.Changes.Keys {
		if c.At < h.rewritten && rewritten[c.Fingerprint] || !counts(c.At, h.listed) {
			continue
		}
		if stored == nil {
			stored = b.blindWrites(h.timed)
		}
		if stored[c.Fingerprint] > c.At+clearlyLater {
			f.Rules.add(RuleLaterWrite)
			continue
		}
		if f.Changed == nil {
			f.Changed = map[uint32]bool{}
		}
		f.Changed[c.Fingerprint] = true
		f.Rules.add(RuleChanged)
	}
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

func (b *Branch) blindWrites(since int64) map[uint32]int64 {
	stored := map[uint32]int64{}
	for _, c := range b.Changes.Keys {
		if c.Blind && c.Written >= since {
			stored[c.Fingerprint] = c.Written
		}
	}
	return stored
}

// keepOnly lets only those entries of b stay that clients have written since a time; with
// blind, only if they read no value for that.
func (f *Result) keepOnly(b *Branch, since int64, blind bool) {
	f.Only = b.written(since, blind, f.Only)
	f.Drop = len(f.Only) == 0
}

// keepOnlyIn is keepOnly for the blind writes in one database.
func (f *Result) keepOnlyIn(db engine.DB, b *Branch, since int64) {
	if f.OnlyIn == nil {
		f.OnlyIn = map[engine.DB]map[uint32]bool{}
	}
	f.OnlyIn[db] = b.written(since, true, f.OnlyIn[db])
}

// written returns the keys that clients have written since a time. Unless among is nil, they are of those.
func (b *Branch) written(since int64, blind bool, among map[uint32]bool) map[uint32]bool {
	keys := map[uint32]bool{}
	for _, c := range b.Changes.Keys {
		if c.Written >= since && (c.Blind || !blind) && (among == nil || among[c.Fingerprint]) {
			keys[c.Fingerprint] = true
		}
	}
	return keys
}
