package reconcile

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// When an owner returns, the copies that took its place give way to its entries. But where a client has
// renewed a copy's TTL or edited it, the owner's entry is behind, or has expired. So that copy
// stays if it had all of the owner's changes of its key.

// Missed is what an owner knows of its changes that the holder of a slot's copies never acknowledged.
// Renewals, expiries and evictions are not among them.
type Missed struct {
	Since   int64       // from then on it may be any change; 0: there are no further ones
	Keys    KeySet      // the earlier ones, sorted
	Flushed []engine.DB // and databases
	// Posted are further keys, whose changes were sent. Most have arrived, and only the answer was lost.
	Posted []Posted
	// Whole says that the holder had a copy of every other entry.
	Whole bool
}

// Posted is the last change of a key that was sent, with its stamp. Copies have it if their position is no lower.
type Posted struct {
	Fingerprint uint32
	Stamp       uint64
}

// Len says how much room m takes in an inventory, in changed keys. Each is as long as three words of a KeySet.
func (m *Missed) Len() int { return (len(m.Keys.Words)+2)/3 + len(m.Posted) }

// By returns what the copies of a gap lack, with those of Posted among the Keys.
func (m *Missed) By(g Gap) *Missed {
	missed := &Missed{Since: m.Since, Keys: m.Keys.Clone(), Flushed: m.Flushed, Whole: m.Whole}
	for _, p := range m.Posted {
		if p.Stamp > g.Heard {
			missed.Keys.Add(p.Fingerprint, true)
		}
	}
	missed.Keys.Sort()

	return missed
}

// Lag is Missed on its way to whoever merges the slot, which need not be the owner.
type Lag struct {
	Owner, Holder uint64 // processes
	Missed
}

// MissedBy returns what the copies of a gap lack, if b tells that; else nil.
func (b *Branch) MissedBy(g Gap) *Missed {
	for i, l := range b.Lags {
		if l.Owner == g.Holder.Process && l.Holder == g.Successor {
			return b.Lags[i].By(g)
		}
	}

	return nil
}

// WithLags returns b with the lags of its copies, as many as an inventory takes.
func (b Branch) WithLags(lags []Lag) Branch {
	b.Lags = lags[:min(len(lags), maxLags)]

	return b
}

// FirstChange returns the time of the earliest change or renewal in the log of b; the largest time if there is none.
func (b *Branch) FirstChange() int64 { return firstChange(&b.Changes, 0) }

// unheardOf returns another branch without the changes that the copies in b are known to have got from it. The birth of b
// tells nearly the same, but not once the copies have been in a warm file, or count as old as their original by a seal.
func (b *Branch) unheardOf(owner *Branch, now int64) *Branch {
	if b.outruns(owner) {
		return owner.withoutHeard(b.Missed, cmp.Or(b.Missed.Since, never))
	}

	for _, g := range b.Gaps {
		missed := b.Missed
		if copied, ok := b.CopiedFrom(); !ok || g != copied {
			missed = owner.MissedBy(g)
		}
		if missed == nil || missed.Keys.Coarse || g.Mixed || !g.precedesEntries() || !owner.Covers(g.Holder) {
			continue
		}

		since := cmp.Or(missed.Since, never)
		switch {
		case b.untimed(now):
			return owner.withoutHeard(missed, since)
		case b.Born < g.At-clearlyLater:
			return owner.withoutHeard(missed, min(since, g.At))
		}
	}

	return owner
}

// withoutHeard returns b without its changes before a time, except for those that its copies have missed.
func (b *Branch) withoutHeard(missed *Missed, since int64) *Branch {
	heard := func(c engine.Change) bool { return c.At < since && !missed.Keys.Has(c.Fingerprint) }
	heardFlush := func(f engine.DBFlush) bool { return f.At < since && !slices.Contains(missed.Flushed, f.DB) }

	unheard := *b
	log := &unheard.Changes
	log.Keys = slices.DeleteFunc(slices.Clone(log.Keys), heard)
	log.FlushedDBs = slices.DeleteFunc(slices.Clone(log.FlushedDBs), heardFlush)
	if log.Flushed < since { // a flush that was missed makes the keys coarse
		log.Flushed = 0
	}
	if log.Unlisted != 0 && log.Unlisted < since {
		for _, fingerprint := range missed.Keys.Words {
			log.Keys = append(log.Keys, engine.Change{Fingerprint: fingerprint, At: log.Unlisted})
		}
		log.Unlisted = 0
	}

	return &unheard
}

// yieldCopies lets the copies of a gap go, except for those that clients have changed or renewed, and that are sound.
// Those stay too that their original had yet to fetch.
func (f *Result) yieldCopies(b *Branch, g Gap, branches []Branch) {
	sound, exact := b.soundCopies(g, branches, map[*Branch]bool{})

	only := map[uint32]bool{}
	keep := func(fingerprint uint32) {
		if f.Only == nil || f.Only[fingerprint] {
			only[fingerprint] = true
		}
	}
	// An edit of a kept copy is listed as a write, and stays even if it has missed one: a hot counter would else go on
	// both sides. But it must not undo a delete.
	deleted := deletedBy(g.Holder, branches)
	for _, c := range b.Changes.Keys {
		written := (c.Written >= g.At) || ((c.Written != 0) && !exact)
		undoesDelete := exact && g.kept() && deleted[c.Fingerprint]
		if c.Blind || (written && !undoesDelete) || sound(c.Fingerprint) {
			keep(c.Fingerprint)
		}
	}
	for _, r := range b.Changes.Renewals {
		if sound(r.Fingerprint) {
			keep(r.Fingerprint)
		}
	}

	if original, u := b.unfinishedOriginal(g, branches); u != nil {
		f.keepUnfetched(original, u, only)
	} else if original := b.soleOriginal(g, branches); exact && (original != nil) {
		f.keepEqual(b, original, only)
	} else {
		f.Only = only
	}
	f.Drop = f.Only != nil && len(f.Only) == 0
	f.Copies = true
	f.Rules.add(RuleCopiesYield)

	if b.Missed != nil {
		for _, db := range b.Missed.Flushed {
			f.keepOnlyIn(db, b, g.At)
			f.Rules.add(RuleFlushedDB)
		}
	}
}

// deletedBy returns the keys whose last listed change in the branch of a holder has stored no value.
func deletedBy(holder Term, branches []Branch) map[uint32]bool {
	deleted := map[uint32]bool{}
	for i := range branches {
		if !branches[i].Covers(holder) {
			continue
		}

		for _, c := range branches[i].Changes.Keys {
			if c.At-c.Written > clearlyLater { // a delete leaves the time of the last write
				deleted[c.Fingerprint] = true
			}
		}
	}

	return deleted
}

// missedBy tells which changes at their owner the copies of a gap may lack; exact says that there are no others.
func (b *Branch) missedBy(g Gap, branches []Branch) (missed func(fingerprint uint32) bool, exact bool) {
	var unsent KeySet
	since := int64(1)
	if b.Missed != nil {
		unsent = b.Missed.Keys
		since = cmp.Or(b.Missed.Since, never)
		exact = !g.Mixed
	}

	later := map[uint32]bool{}
	for i := range branches {
		owner := &branches[i]
		stop := owner.stop()
		waited := stop != nil && stop.Quiet && stop.Process == g.Holder.Process // for its copies, before it saved
		if !owner.Covers(g.Holder) || (waited && b.Missed == nil) {
			continue
		}

		log := &owner.Changes
		exact = exact && max(log.Unlisted, log.LastFlush(), log.LastPurge()) < since
		for _, c := range log.Keys {
			if c.At >= since {
				later[c.Fingerprint] = true
			}
		}
	}

	return func(fingerprint uint32) bool { return later[fingerprint] || unsent.Has(fingerprint) }, exact
}

// CopiedFrom returns the gap by which copies took the place of their owner; false unless there is exactly one.
func (h *History) CopiedFrom() (Gap, bool) {
	copied := func(g Gap) bool { return g.Copied }
	i := slices.IndexFunc(h.Gaps, copied)
	if i < 0 || slices.ContainsFunc(h.Gaps[i+1:], copied) {
		return Gap{}, false
	}

	return h.Gaps[i], true
}
