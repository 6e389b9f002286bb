package reconcile

import (
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Filter tells which entries of a branch are out of date, by the engine.Fingerprint of their keys.
type Filter struct {
	Changed map[uint32]bool               // keys that were changed elsewhere
	Only    map[uint32]bool               // if not nil, all other keys go as well
	OnlyIn  map[engine.DB]map[uint32]bool // the same for some databases
	Purged  []Purged                      // prefixes; see RejectsKey
	Copies  bool                          // those others are mere copies, whose going is no loss
	// Served says that the entries were served after those changes, so a linked cluster may have copied them.
	Served bool
}

// Rejects tells whether the entry of a key has to go.
func (f Filter) Rejects(db engine.DB, fingerprint uint32) bool {
	if only, flushed := f.OnlyIn[db]; flushed && !only[fingerprint] {
		return true
	}
	return f.Changed[fingerprint] || f.Only != nil && !f.Only[fingerprint]
}

// ServedOld tells whether a rejected entry was served although it was out of date. Mere copies were not.
func (f Filter) ServedOld(fingerprint uint32) bool {
	return f.Served && (!f.Copies || f.Changed[fingerprint])
}

// IsZero tells whether the filter lets everything pass.
func (f Filter) IsZero() bool {
	return len(f.Changed) == 0 && f.Only == nil && f.OnlyIn == nil && f.Purged == nil
}

// Result is what becomes of the entries of one branch.
type Result struct {
	Filter
	Drop   bool // all of them go
	Unsure bool // there were changes elsewhere that Filter does not know
	Rules  Rules
	// Retimed says that the merge has changed times in the log of the branch; see redate.go.
	Retimed bool

	counted  int   // changes that counted against it
	earliest int64 // of the changes that counted against it; 0: none did
	unlisted int64 // the latest of them that may have been of any key
}

// ServedOldValues tells whether a linked cluster may have copied old values that Filter does not name.
func (f *Result) ServedOldValues() bool {
	return f.Served && (f.Drop && (!f.Copies || len(f.Changed) > 0) || f.unlisted != 0)
}

// Rule is a case of the merge. Nodes count them, so that a test can tell which it has reached.
type Rule uint8

// The rules; RuleNames says what each is.
const (
	RuleUntouched Rule = iota
	RuleChanged
	RuleLaterWrite
	RuleFlushed
	RuleAfterFlush
	RuleForeignFlush
	RulePrivate
	RuleUnlistedFades
	RuleUnlistedFile
	RuleOutweighed
	RuleGapFades
	RuleGapWithholds
	RuleCopiesYield
	RuleLeftOver
	RuleStoppedBefore
	RuleAnyTime
	RuleFlushedDB
	RulePurged
	RuleGivesWay
	RuleVoided
	RuleTwinValues
	RuleRenewed
	RuleUnfetched
	RuleOutrun
	RuleBehind
	RuleCount
)

// RuleNames describe the rules.
var RuleNames = [RuleCount]string{
	"nothing was changed elsewhere",
	"a key was changed elsewhere",
	"a clearly later write stays",
	"a flush elsewhere",
	"a write after that flush stays",
	"a flush in another cluster does not count",
	"changes from before a node sought this cluster do not count",
	"unlisted changes make a slot fade",
	"unlisted changes drop entries from a warm file",
	"unlisted changes drop a younger and smaller branch",
	"a vanished holder makes a slot fade",
	"a vanished holder has entries from a warm file withheld",
	"copies give way to their original",
	"entries that stayed behind in a handover return",
	"a process had stopped before this branch began",
	"changes count against a warm file whatever their time",
	"a flush of one database elsewhere",
	"a deletion by prefix elsewhere",
	"entries of a newcomer give way",
	"entries of a newcomer go for its voided changes",
	"values that a stand-in took from a linked cluster give way",
	"an entry gives way to one that was renewed",
	"copies stay that their original had not fetched",
	"entries give way to whole copies whose log has overflowed",
	"copies lose what further ones know to be changed",
}

// Rules is a set of rules.
type Rules uint32

func (r *Rules) add(rule Rule) { *r |= 1 << rule }

// Has tells whether a rule is in the set.
func (r Rules) Has(rule Rule) bool { return r&(1<<rule) != 0 }

// Merge joins branches of one slot, none of which continues another. It returns the history of the
// merged branch, and what becomes of the entries of each. lost are terms of processes that have
// vanished. The merged change log is the union of the logs, as Merge leaves them in branches: it may change their
// times. Branches of a newcomer must have been admitted.
//
// Several branches exist when nodes have served one slot without knowing of each other: after a
// split, a standstill, or a restart from a warm file. Two goals pull against each other. No value
// may stay that a client has overwritten or deleted elsewhere. And nothing else may go, since every
// entry that goes is a query to the database. So each branch is judged by what the others have
// changed since it was born (judge.go):
//
//	nothing                              its entries stay
//	keys or prefixes in a change log     those keys go, unless clearly written later here
//	a flush                              all go, or those of its database, but for later writes
//	renewals                             the entry with the later deadline stays (renewals.go)
//	unlisted changes, a vanished holder  nobody can tell: they fade, or are withheld (doubt.go)
//
// The invariants are:
//
//  1. An entry goes only for a change or a gap elsewhere, never for the absence of its node.
//  2. Every change is in the log of some branch, by its key or as Unlisted, or a Gap names the
//     process that vanished with it. Merge hands on the union of the logs and all open gaps, so a
//     branch that turns up later is still judged by everything that it has missed.
//  3. Uncertainty costs entries and never yields an old value. Changes are taken as late, and births
//     as early, as the clocks allow, and two keys with one fingerprint both go.
//
// Dropping whatever another node may have served would be simpler, but a node that was alone has
// served every slot, so each restart could empty the cache. Keeping the newer value of each key, as
// a replicated store does, needs a timestamp in every entry and a tombstone for every delete, which
// a cache would evict. A cache may always forget, so it is enough to know which keys were changed,
// and that costs memory only while a member is missing.
func Merge(now int64, branches []Branch, lost []Term) (History, []Result) {
	covered := func(t Term) bool {
		return slices.ContainsFunc(branches, func(b Branch) bool { return b.Covers(t) })
	}
	behind := alignCopies(branches, covered)
	results := make([]Result, len(branches))
	for i := range branches {
		results[i] = judge(now, branches, i, covered)
	}
	for _, a := range behind {
		results[a.branch].catchUp(&branches[a.branch], &a)
	}
	for i := range branches {
		settleDoubt(now, &branches[i], &results[i], branches, results)
	}
	preferRenewed(now, branches, results, covered)
	for i := range branches {
		redate(i, branches, results)
	}
	h := History{Born: now}
	for i := range branches {
		b, f := &branches[i], &results[i]
		h = h.withGapsOf(b, f.Drop && !b.livesOnInCopies(branches, results), covered)
		h.inherit(b, f, branches)
	}
	for _, t := range lost {
		if !covered(t) && h.gapOf(t.Process) < 0 {
			h = h.adding(Gap{Holder: t, At: now})
		}
	}
	for i := range branches {
		if !results[i].Drop {
			h = h.doubting(&branches[i], &results[i], branches, now)
		}
	}
	for i := range branches {
		results[i].Retimed = postpone(i, branches, now) || results[i].Retimed
	}
	h.Private, h.Brought = privateOf(branches), broughtOf(branches, results)
	h.Handovers = fewHandovers(h.Handovers)
	h.noteMixing(branches, results)
	h.Terms = termsOf(branches, h.Handovers)
	h.After = afterOf(branches, results)
	h.Filed, h.FiledLater = filedOf(branches, now)
	return h.bounded(), results
}

// settleDoubt drops a branch with unknown changes against it where fading is not allowed, or
// would cost more.
func settleDoubt(now int64, b *Branch, f *Result, branches []Branch, results []Result) {
	if !f.Drop && givesWay(now, b, branches) {
		f.giveWay(b)
	}
	switch {
	case f.Drop || !f.Unsure:
	case b.Stored:
		f.Drop = true
		f.Rules.add(RuleUnlistedFile)
	case b.isOutrun(branches, results):
		f.keepBeyondDoubt(b)
		f.Rules.add(RuleOutrun)
	case outweighed(now, b, f, branches, results):
		f.keepBeyondDoubt(b)
		f.Rules.add(RuleOutweighed)
	case b.Withheld(0) != 0: // what clients have written since comes from no file
		f.keepBeyondDoubt(b)
		f.Rules.add(RuleUnlistedFile)
	}

	if !f.Drop && !f.Unsure && b.hidesHostInVain(branches) {
		b.Unverified = Unverified{}
	}
}

// soundFrom returns from when the writes of b are clearly later than all unknown changes.
func (f *Result) soundFrom(b *Branch) int64 { return max(f.unlisted+clearlyLater+1, b.timed()) }

// keepBeyondDoubt drops the entries of b but for those that were clearly written after all unknown changes.
// Like fading, it spares any write. What is left is a branch that begins then.
func (f *Result) keepBeyondDoubt(b *Branch) {
	since := max(f.soundFrom(b), b.doubtedBefore())
	f.keepOnly(b, since, false)
	if !f.Drop {
		f.Unsure = false
		b.clearDoubts()
		b.Born, b.Restored, b.Saved, b.Given = since, 0, 0, nil
	}
}

// outweighed tells whether an older branch is sound and no smaller than what is left of b, which is
// in doubt. Keeping b would make the whole slot fade, so dropping it loses less. If b has been in a
// warm file lately, its size does not matter: the doubt may only be about the wall clock. Neither size nor
// age does if b is from new nodes, which must not make the cluster fade that they have found.
func outweighed(now int64, b *Branch, f *Result, branches []Branch, results []Result) bool {
	left := b.Entries
	if f.Only != nil {
		left = int64(len(f.Only))
	}
	for j := range branches {
		o := &branches[j]
		sound := !results[j].Unsure && !results[j].Drop
		older := o.isOlderThan(b, now) && (o.Entries >= left || b.untimed(now))
		if sound && (older || o.Entries > 0 && b.isNewTo(o)) {
			return true
		}
	}
	return false
}

// isOlderThan tells whether b was born before o. The clock cannot tell that if both have been in warm files lately.
// Then their logs do: a branch lists all of its changes only while it is young.
func (b *Branch) isOlderThan(o *Branch, now int64) bool {
	seasoned := b.Entries > 0 && b.Changes.Unlisted != 0 && o.Changes.Unlisted == 0
	return b.Born < o.Born || seasoned && b.untimed(now) && o.untimed(now)
}

// withGapsOf returns h with the gaps of a branch that are still open. gone says that nothing is left of its entries.
func (h History) withGapsOf(b *Branch, gone bool, covered func(Term) bool) History {
	for _, g := range b.Gaps {
		if gone {
			g = g.cleared()
		}
		if !covered(g.Holder) && (g.Due != 0 || g.Holder.Process != 0) {
			h = h.adding(g)
		}
	}
	return h
}

// inherit carries over what later merges need to know of a branch.
func (h *History) inherit(b *Branch, f *Result, branches []Branch) {
	for _, o := range b.Handovers {
		// What stayed behind then is judged by later changes only, and would escape an earlier one.
		switch i := slices.IndexFunc(h.Handovers, func(k Handover) bool { return k.Process == o.Process }); {
		case f.earliest != 0 && f.earliest <= o.At:
		case i < 0:
			h.Handovers = append(h.Handovers, o)
		default:
			h.Handovers[i].Kept = h.Handovers[i].Kept && o.Kept
		}
	}
	h.Voided = joinVoided(h.Voided, b.Voided)
	if f.Drop {
		return
	}
	if b.Restored != 0 {
		h.Restored, h.Saved = max(h.Restored, b.Restored), max(h.Saved, b.timed()-1)
	}
	h.Born = min(h.Born, b.Born)
	h.Unverified = h.Unverified.join(b.Unverified)
	for _, t := range b.Given {
		// A branch that covers the term and stayed behind itself lacks what its next owner changed.
		rejoined := func(o Branch) bool { return o.Covers(t.Term) && len(o.Given) == 0 }
		// The next owner knows nothing of a branch that ran beside, so all of its changes count there.
		beside := func(o Branch) bool { return len(o.Given) == 0 && o.usedBefore(t.At) }
		if !slices.ContainsFunc(branches, rejoined) && !slices.ContainsFunc(branches, beside) {
			h.Given = append(h.Given, t)
		}
	}
}

// noteMixing marks the handovers of h, which Merge has made, that entries from elsewhere join.
func (h *History) noteMixing(branches []Branch, results []Result) {
	for i := range branches {
		if results[i].Drop {
			continue
		}
		for j, o := range h.Handovers {
			h.Handovers[j].Mixed = o.Mixed || !branches[i].comesFrom(o.Term)
		}
	}
}

// doubting returns h with the gaps that put the entries of a branch in doubt.
func (h History) doubting(b *Branch, f *Result, branches []Branch, now int64) History {
	due := now + FadeFor.Milliseconds()
	if f.Unsure {
		h = h.adding(Gap{At: min(now, f.soundFrom(b)), Due: due})
		f.Rules.add(RuleUnlistedFades)
	}
	for _, g := range h.Gaps {
		if !b.predates(g, now) || b.followsLoss(g.Holder.Process, branches) {
			continue
		}
		g.Due, g.Mixed, f.Unsure = due, g.Copied, true
		if b.Withheld(0) != 0 || b.isLeftOver() {
			g.At, g.Withheld = max(g.At, b.lastWithheldWrite()+1), true
			f.Rules.add(RuleGapWithholds)
		} else {
			f.Rules.add(RuleGapFades)
		}
		h = h.adding(g)
	}
	return h
}

// lastWithheldWrite is the latest write in the log of b that is not served; 0 if there is none. A gap has
// to withhold it even if a wrong clock makes it seem later. Going further would hide the entries of other branches.
func (b *Branch) lastWithheldWrite() (last int64) {
	before := b.Withheld(0)
	for _, c := range b.Changes.Keys {
		if c.Written < before {
			last = max(last, c.Written)
		}
	}
	return last
}

// predates tells whether b may have entries that the vanished holder of a gap has changed.
func (b *Branch) predates(g Gap, now int64) bool {
	if own := b.gapOf(g.Holder.Process); g.Holder.Process == 0 || own >= 0 {
		// The holder may have gone on after this side lost it.
		return g.Holder.Process != 0 && b.Born <= g.At && b.Gaps[own].At+clearlyLater < g.At
	}
	return b.Born <= g.At || b.untimed(now) && !b.sawEnd(g.Holder.Process)
}

// termsOf joins the terms of branches so that the latest of each are kept longest.
func termsOf(branches []Branch, handovers []Handover) []Term {
	if len(branches) == 1 {
		return branches[0].Terms
	}
	h := History{Handovers: handovers}
	for back := MaxTerms; back > 0; back-- {
		for i := range branches {
			if terms := branches[i].Terms; len(terms) >= back {
				h = h.HeldBy(terms[len(terms)-back])
			}
		}
	}
	return h.Terms
}
