package reconcile

import (
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A purge counts in a merge as a DEL of every key with its prefix would, at its time.

// Purged rejects the keys of a prefix, but for those that were clearly written later.
type Purged struct {
	engine.Purge
	written map[uint32]int64 // when keys got values that owe nothing to older ones
	later   int64            // from when those stay
}

// RejectsKey is Rejects for a caller that has the key, without which no purge can be applied.
func (f Filter) RejectsKey(db engine.DB, key []byte, fingerprint uint32) bool {
	return f.Rejects(db, fingerprint) || slices.ContainsFunc(f.Purged, func(p Purged) bool {
		return p.Covers(db, key) && p.written[fingerprint] < max(p.later, 1)
	})
}

// purge applies to the entries of b those purges that count.
func (f *Result) purge(b *Branch, purges []engine.Purge, h *horizon, counts func(engine.Purge) bool) {
	var written map[uint32]int64
	for _, p := range purges {
		if !counts(p) {
			continue
		}
		if written == nil {
			written = b.freshSince()
		}
		f.Purged = append(f.Purged, Purged{p, written, h.outlasting(p.At)})
		f.Rules.add(RulePurged)
	}
}

// PurgeInDoubt applies the purges that members have heard of to a branch whose result is
// Unsure. Its slot's log may have had them; and its entries would fade anyway.
func (f *Result) PurgeInDoubt(b *Branch, recent []engine.Purge) {
	if f.Drop {
		return
	}
	f.purge(b, recent, &horizon{timed: b.timed()}, func(p engine.Purge) bool {
		made := func(own engine.Purge) bool { return own.Prefix == p.Prefix && own.At+clearlyLater >= p.At }
		return p.At >= b.Born && !slices.ContainsFunc(b.Changes.Purges, made)
	})
}

// PurgedSince returns f with the purges of a log from a time on.
func (f Filter) PurgedSince(since int64, log engine.Changes) Filter {
	for _, p := range log.Purges {
		if p.At >= since {
			f.Purged = append(slices.Clip(f.Purged), Purged{Purge: p})
		}
	}
	return f
}

// forgetPurges returns a list without the purges up to a time.
func forgetPurges(purges []engine.Purge, until int64) []engine.Purge {
	old := func(p engine.Purge) bool { return p.At <= until }
	if !slices.ContainsFunc(purges, old) {
		return purges
	}
	return slices.DeleteFunc(slices.Clone(purges), old)
}
