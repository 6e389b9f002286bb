package handoff

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// Any entry that is not outdated may be fetched from any holder. But the followers of an owner that is there have no others
// than that owner. So they are only its backups, from which the import goes on if it vanishes.

// importsOf returns what a slot fetches, the largest first.
func (b *Barrier) importsOf(copies []reported, judges []*changes.Judge) (imports []Import) {
	var own *changes.Judge
	for i, r := range copies {
		if r.from == (Export{}) {
			own = judges[i]
		} else if judges[i] != nil {
			imports = append(imports, Import{From: r.from, Copy: r.Copy, Judge: judges[i], Renews: mayLackRenewals(copies, i)})
		}
	}
	slices.SortStableFunc(imports, func(x, y Import) int {
		return cmp.Or(cmp.Compare(y.Copy.Marks&reconcile.Live, x.Copy.Marks&reconcile.Live), cmp.Compare(y.Copy.Entries, x.Copy.Entries))
	})

	var sources []Import
	for _, in := range imports {
		in.Own = own
		in.Prevails = (own != nil) && (copies[0].History.YieldsTo(in.Copy.History) || copies[0].History.IsOutrunBy(in.Copy.History))
		i := slices.IndexFunc(sources, func(source Import) bool { return isBackupOf(&in.Copy, &source.Copy) })
		if i < 0 {
			in.Renews = in.Renews || slices.ContainsFunc(sources, func(earlier Import) bool { return earlier.Judge.RenewsAny() })
			sources = append(sources, in)
		} else {
			sources[i].Backups = append(sources[i].Backups, in)
		}
	}
	return sources
}

// mayLackRenewals tells whether another copy than the one at an index has broken off an import. Its position then
// names renewals that it has yet to fetch, so no Judge knows of them.
func mayLackRenewals(copies []reported, except int) bool {
	for i, r := range copies {
		if (i != except) && (r.Entries > 0) && r.Has(reconcile.Served) && !r.Has(reconcile.Whole|reconcile.Stored) {
			return true
		}
	}
	return false
}

// isBackupOf tells whether a copy is a mere follower of one that was served whole until now.
func isBackupOf(c, of *reconcile.Copy) bool {
	follows := !c.Has(reconcile.Served|reconcile.Stored|reconcile.Lent) && (c.History.Position().Last(of.History.Writer) > 0)
	return follows && of.Has(reconcile.Live) && of.Has(reconcile.Whole) && (c.History.Writer == of.History.Writer)
}

// beginImports opens the window of a slot, and tells the other holders that it needs nothing of them.
func (b *Barrier) beginImports(slot uint16, copies []reported, imports []Import) {
	for i := range imports {
		in := &imports[i]
		if !in.Copy.Has(reconcile.Lent) {
			continue
		}

		b.noteLoan(slot, KeepFor)
		in.Saved = b.cur.leaves(in.From.Peer.ID)
		if in.Saved {
			in.BackWithin = b.noteSaver(in.From.Peer.ID)
		}
		if !b.cur.anyLeaves() { // changes are listed in a drain anyway
			b.borrowing()
		}
	}

	b.slots.Import(slot, imports)
	for _, r := range copies {
		if r.from != (Export{}) {
			b.slots.Decline(slot, r.from) // does nothing if an import relies on it
		}
	}
}

// holdersOf returns who has to follow a slot from its opening on.
func (b *Barrier) holdersOf(slot uint16, copies []reported, imports []Import) (holders []Holder) {
	remote := slices.DeleteFunc(slices.Clone(copies), func(r reported) bool { return r.from == (Export{}) })
	isSource := func(r reported) bool { return (len(imports) > 0) && (imports[0].From == r.from) }
	slices.SortStableFunc(remote, func(x, y reported) int {
		return cmp.Or(compareBools(isSource(y), isSource(x)), cmp.Compare(y.Entries, x.Entries))
	})

	for _, r := range remote {
		h := Holder{Peer: r.from.Peer, Lends: r.Has(reconcile.Lent)}
		h.Saves = h.Lends && b.cur.leaves(h.ID)

		// Entries here add nothing if they are those of its follower.
		addsNothing := (b.slots.Keys(slot) == 0) || isBackupOf(&copies[0].Copy, &r.Copy)
		h.HasAll = isSource(r) && (len(imports) == 1) && addsNothing && imports[0].Judge.SparesAll()
		if h.Saves || b.o.Replicated {
			holders = append(holders, h)
		}
	}

	if len(holders) > 0 {
		b.claiming()
	}
	return holders
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
