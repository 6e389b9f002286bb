package reconcile

import (
	"maps"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// MaxRemainders bounds Part.Remainders.
const MaxRemainders = 4

// Remainder names entries of a branch that an earlier holder has not handed over yet. If the slot
// returns to that holder, it keeps them. So it has to know all that the import would have refused.
type Remainder struct {
	Holder  Term            // in which it gave the slot up
	Changed []uint32        // prints of the keys that were changed since
	Flushed []engine.DB     // and the databases that were flushed since
	Purged  []engine.Prefix // and the prefixes for which a merge has rejected entries
	Only    []uint32        // if not nil, a merge has rejected all other keys
}

// Filter rejects the entries that the holder must not keep.
func (r *Remainder) Filter() Filter {
	f := Result{Filter: Filter{Changed: setOf(r.Changed)}}
	for _, db := range r.Flushed {
		f.keepOnlyIn(db, new(Branch), never)
	}
	for _, prefix := range r.Purged {
		f.Purged = append(f.Purged, Purged{Purge: engine.Purge{Prefix: prefix}})
	}
	if r.Only != nil {
		f.Only = setOf(r.Only)
	}

	return f.Filter
}

// Without returns r without the entries that a filter rejects. It changes nothing that r shares. In a flushed
// database and under a purged prefix, it also leaves out the later writes that the filter would spare.
func (r Remainder) Without(f Filter) Remainder {
	r.Changed = slices.AppendSeq(slices.Clip(r.Changed), maps.Keys(f.Changed))

	r.Flushed = slices.AppendSeq(slices.Clone(r.Flushed), maps.Keys(f.OnlyIn))
	slices.Sort(r.Flushed)
	r.Flushed = slices.Compact(r.Flushed)

	for _, p := range f.Purged {
		if !slices.Contains(r.Purged, p.Prefix) {
			r.Purged = append(slices.Clip(r.Purged), p.Prefix)
		}
	}

	switch {
	case f.Only == nil:
	case r.Only == nil:
		r.Only = slices.AppendSeq([]uint32{}, maps.Keys(f.Only))
	default:
		r.Only = slices.DeleteFunc(slices.Clone(r.Only), func(fingerprint uint32) bool { return !f.Only[fingerprint] })
	}

	return r
}

func setOf(fingerprints []uint32) map[uint32]bool {
	set := make(map[uint32]bool, len(fingerprints))
	for _, fingerprint := range fingerprints {
		set[fingerprint] = true
	}

	return set
}
