package transfer

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// A node that drops out during an import loses its window before it learns that it was replaced: it takes the
// source for dead, or the source refuses it. The merge at its return must still know that entries were missing, and
// which of them were not wanted (reconcile.Unfetched). So that is kept apart from the window.

// unfinishedImports has the imports of each slot that are under way or were broken off. One is forgotten when it has
// brought all entries and its reserve is settled, or when its slot is merged or leaves. It is not safe for concurrent use.
type unfinishedImports struct {
	bySlot map[uint16][]unfinishedImport
}

type unfinishedImport struct {
	id      *sieve // which the window of a backup shares with that of its giver
	keepers [2]handoff.Export
	filter  reconcile.Filter
	since   int64 // Window.listsFrom

	fetched bool // all entries have come
	// unsettled says that the giver has a reserve which is no ordinary copy yet. That may take over with the giver's
	// own changes in its log, which must not count against the entries that were fetched from it.
	unsettled bool
}

// begin notes an import, unless fingerprints cannot say what it refuses.
func (u *unfinishedImports) begin(slot uint16, id *sieve, in *handoff.Import, since int64) {
	next := unfinishedImport{id: id, filter: in.Filter, since: since, unsettled: in.Reserve}
	next.keepers = [...]handoff.Export{in.From, {Peer: in.Backup.Peer, Ask: in.BackupAsk}}
	if !in.Filter.NamesKeys() || len(u.bySlot[slot]) == reconcile.MaxUnfetched/len(next.keepers) {
		return
	}

	if u.bySlot == nil {
		u.bySlot = map[uint16][]unfinishedImport{}
	}
	u.bySlot[slot] = append(u.bySlot[slot], next)
}

// finish notes that an import has brought all entries.
func (u *unfinishedImports) finish(slot uint16, id *sieve) {
	u.update(slot, func(i *unfinishedImport) { i.fetched = i.fetched || i.id == id })
}

// backdate lets the changes from an earlier time on count against what the imports of a slot have left behind.
func (u *unfinishedImports) backdate(slot uint16, since int64) {
	u.update(slot, func(i *unfinishedImport) { i.since = min(i.since, since) })
}

// settle notes that a giver has no reserve of a slot any more.
func (u *unfinishedImports) settle(slot uint16, giver handoff.Peer) {
	u.update(slot, func(i *unfinishedImport) { i.unsettled = i.unsettled && i.keepers[0].Peer != giver })
}

// update changes the imports of a slot, and forgets those that are over.
func (u *unfinishedImports) update(slot uint16, change func(*unfinishedImport)) {
	all := u.bySlot[slot]
	for i := range all {
		change(&all[i])
	}

	rest := slices.DeleteFunc(all, func(i unfinishedImport) bool { return i.fetched && !i.unsettled })
	if len(rest) == 0 {
		u.forget(slot)
	} else {
		u.bySlot[slot] = rest
	}
}

// forget forgets all imports of a slot.
func (u *unfinishedImports) forget(slot uint16) {
	delete(u.bySlot, slot)
	if len(u.bySlot) == 0 {
		u.bySlot = nil // a map never shrinks
	}
}

// describe returns what the branch of a slot says of them; self is this process.
func (u *unfinishedImports) describe(slot uint16, self uint64) (all []reconcile.Unfetched) {
	for _, i := range u.bySlot[slot] {
		for _, keeper := range i.keepers {
			if keeper.Peer == (handoff.Peer{}) {
				continue
			}

			owner := reconcile.Term{Process: self, Ask: keeper.Ask}
			all = append(all, reconcile.Unfetched{Owner: owner, Keeper: keeper.Peer.Process(), Since: i.since}.Behind(i.filter))
		}
	}

	return all
}
