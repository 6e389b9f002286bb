package handoff

import (
	"maps"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The taker's side of reserves and backups. A merge knows who has kept entries of the slot, and what is
// wrong with them. The streams of copies need that a moment later, to claim those entries.

// Origin says who has kept entries of a slot that this node has taken.
type Origin struct {
	Giver  Peer // may have a reserve; zero: nobody
	Backup Peer // has a backup of the giver's entries; zero: nobody
	// Told says that the giver has said that it has a reserve.
	Told bool
	// Latest are the giver's changes that seem no older than the takeover. They must not pass for this node's.
	Latest []engine.Change

	// Merged says that the slot has entries or changes from other branches too.
	Merged bool
	// Outdated has the fingerprints of keys that those have changed, and Doubted of some that they may have.
	Outdated, Doubted []uint32
	// Unusable says that such lists cannot tell what is out of date.
	Unusable bool
}

// KeptBy tells whether a process has kept entries.
func (o *Origin) KeptBy(p Peer) bool { return o.Giver == p || o.Backup == p }

// Moves is what package transfer does for reserves and backups.
type Moves interface {
	// NoteOrigin is called before the slot is served. The zero Origin says that nothing which was
	// kept for it so far is of use any more.
	NoteOrigin(slot uint16, o Origin)
	// Unfetched returns the imports of a slot since then that have not brought all entries; self is this process.
	Unfetched(slot uint16, self uint64) []reconcile.Unfetched
	// BackupOf returns who has a backup for the import of a slot, and whether that has replaced its giver; zero: nobody.
	BackupOf(slot uint16) (holder Peer, inUse bool)
	// DeclineAfterImport is Slots.Decline, but waits until the slot has no window.
	DeclineAfterImport(slot uint16, from Export)
	// StandBy lets processes fetch the copies of a slot, should they ever ask; nil: nobody.
	StandBy(slot uint16, to []Export)
}

// listedRules are the cases of the merge in which keys go by their fingerprints, or not at all.
const listedRules reconcile.Rules = 1<<reconcile.RuleUntouched | 1<<reconcile.RuleChanged | 1<<reconcile.RuleLaterWrite |
	1<<reconcile.RuleCopiesYield | 1<<reconcile.RuleLeftOver | 1<<reconcile.RuleStoppedBefore | 1<<reconcile.RuleAnyTime |
	1<<reconcile.RuleRenewed | 1<<reconcile.RuleUnfetched | 1<<reconcile.RuleBehind

// isSteady tells whether this node and a process both keep copies through moves and returns.
func (b *Barrier) isSteady(p Peer) bool { return b.o.Steady != nil && b.o.Steady(p) }

func (b *Barrier) noteOrigin(slot uint16, o Origin) {
	if b.o.Moves != nil {
		b.o.Moves.NoteOrigin(slot, o)
	}
}

// findOrigin notes who has kept entries of the branches that were merged. sole says that the slot holds
// nothing but the entries of its one source.
func (b *Barrier) findOrigin(slot uint16, parts []reported, branches []reconcile.Branch, results []reconcile.Result, sole bool) {
	for i := range parts {
		p := &parts[i]
		result := &results[i]
		if p.from.Ask == 0 {
			continue
		}

		o := Origin{Told: p.reserve, Merged: !sole || result.Drop || !result.IsZero()}
		if p.reserve || (!o.Merged && !p.Lent) {
			o.Giver = p.from.Peer
		}
		if !result.Drop {
			o.Backup = b.backupOf(slot, p).Peer
		}
		if o.Giver == (Peer{}) && o.Backup == (Peer{}) {
			continue
		}

		now := b.millis()
		for _, c := range branches[i].Changes.Keys {
			if c.At >= now {
				o.Latest = append(o.Latest, c)
			}
		}
		if o.Merged {
			o.listDifferences(branches, results, i)
		}
		if o.Told {
			b.claiming()
		}
		b.noteOrigin(slot, o)

		return
	}
}

// listDifferences notes what the entries of branch i may lack of the changes of the others.
func (o *Origin) listDifferences(branches []reconcile.Branch, results []reconcile.Result, i int) {
	// Entries in doubt would be streamed into the reserve, over newer ones that have yet to be fetched from it.
	doubtful := slices.ContainsFunc(results, func(r reconcile.Result) bool { return r.Unsure && !r.Drop })

	result := &results[i]
	missed := branches[i].Missed
	o.Unusable = doubtful || (missed != nil && missed.Keys.Coarse) || result.Unsure || result.Rules&^listedRules != 0
	if o.Unusable {
		return
	}

	o.Outdated = slices.Collect(maps.Keys(result.Changed))
	if !result.Copies || result.Only == nil { // without Only, all that goes is among the outdated
		return
	}

	// Copies that stood in may also lack what their owner changed before they took over. But a key that
	// the merge lets stay has yet to be fetched from them, and must not be removed there.
	doubt := func(fingerprint uint32) {
		if !result.Only[fingerprint] {
			o.Doubted = append(o.Doubted, fingerprint)
		}
	}
	if missed != nil {
		for _, fingerprint := range missed.Keys.Words {
			doubt(fingerprint)
		}
	}
	for j := range branches {
		if j == i {
			continue
		}
		for _, c := range branches[j].Changes.Keys {
			doubt(c.Fingerprint)
		}
	}
}
