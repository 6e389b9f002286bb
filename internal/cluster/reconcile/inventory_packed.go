package reconcile

import (
	"iter"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A Part takes about 500 bytes, so the inventory of a node that has all slots would take 8 MB: more than a small
// container has left when its node stops or starts. But nearly all parts of a warm file differ in three numbers
// only. A packed inventory keeps the rest once. Its encoding is that of any other.
//
// The methods here work on both kinds. Inventory.Parts and Localize know only the plain one.

// recentShapes is with how many different parts before it a part is compared.
const recentShapes = 8

// packedParts replaces Inventory.Parts.
type packedParts struct {
	parts  []packedPart
	recent [recentShapes]*Part
	next   int  // the place in recent that is overwritten next
	opened Part // see Inventory.open
}

// packedPart is a Part. Its own fields override those of its shape, which is never changed.
type packedPart struct {
	shape             *Part
	entries, unlisted int64
	slot              uint16
}

// Add appends a part to an inventory that is packed, or has none yet.
func (r *Inventory) Add(p Part) {
	if r.packed == nil {
		r.packed = &packedParts{parts: make([]packedPart, 0, engine.Slots)}
	}

	r.packed.parts = append(r.packed.parts, r.packed.pack(&p, nil))
}

// Len returns the number of parts.
func (r *Inventory) Len() int {
	if r.packed != nil {
		return len(r.packed.parts)
	}

	return len(r.Parts)
}

// All yields the parts with their indexes. Each is valid until the next, and must not be changed.
func (r *Inventory) All() iter.Seq2[int, *Part] { return r.between(0, r.Len(), false) }

// Edit is All for a caller that changes the parts. The slices of their histories, flushes and purges may be shared.
func (r *Inventory) Edit() iter.Seq2[int, *Part] { return r.between(0, r.Len(), true) }

// Any reports whether a part satisfies a condition.
func (r *Inventory) Any(is func(Part) bool) bool {
	for _, p := range r.All() {
		if is(*p) {
			return true
		}
	}

	return false
}

// between yields the parts from one index up to another, and may keep what the caller changes.
func (r *Inventory) between(from, to int, keep bool) iter.Seq2[int, *Part] {
	return func(yield func(int, *Part) bool) {
		for i := from; i < to; i++ {
			p := r.open(i)
			more := yield(i, p)
			if keep {
				r.keep(i, p)
			}

			if !more {
				return
			}
		}
	}
}

// open returns a part. In a packed inventory that is a copy, which is valid until the next call.
func (r *Inventory) open(i int) *Part {
	if r.packed == nil {
		return &r.Parts[i]
	}

	from := r.packed.parts[i]
	p := &r.packed.opened
	if from.shape == nil { // it is about to be decoded
		*p = Part{}
		return p
	}

	*p = *from.shape
	p.Slot = from.slot
	p.Entries = from.entries
	p.Changes.Unlisted = from.unlisted

	return p
}

// keep stores a part that open has returned.
func (r *Inventory) keep(i int, p *Part) {
	if r.packed != nil {
		r.packed.parts[i] = r.packed.pack(p, r.packed.parts[i].shape)
	}
}

// pack finds or makes the shape of a part. former is the one that it had, or nil.
func (k *packedParts) pack(p, former *Part) packedPart {
	packed := packedPart{slot: p.Slot, entries: p.Entries, unlisted: p.Changes.Unlisted}

	if p.isUnique() {
		packed.shape = former
		if former == nil || !former.isUnique() { // others may have that one too
			packed.shape = new(Part)
		}

		*packed.shape = *p
		return packed
	}

	for _, shape := range k.recent {
		if shape != nil && shape.isLike(p) {
			packed.shape = shape
			return packed
		}
	}

	packed.shape = new(*p)
	k.recent[k.next] = packed.shape
	k.next = (k.next + 1) % recentShapes

	return packed
}

// isUnique reports whether a part has anything that is not worth comparing, since it is about the slot's own keys.
func (p *Part) isUnique() bool {
	return p.Changes.Len() > 0 || len(p.Remainders) > 0 || len(p.Lags) > 0 || p.Missed != nil || len(p.Unfetched) > 0
}

// isLike compares two parts that are not unique, except for the fields of packedPart.
func (p *Part) isLike(o *Part) bool {
	sameFlags := p.Giving == o.Giving && p.Lent == o.Lent && p.Live == o.Live && p.Stored == o.Stored && p.Linked == o.Linked && p.Local == o.Local
	sameFlushes := p.Changes.Flushed == o.Changes.Flushed && slices.Equal(p.Changes.FlushedDBs, o.Changes.FlushedDBs) &&
		p.Overtaken == o.Overtaken && slices.Equal(p.OvertakenIn, o.OvertakenIn)

	return sameFlags && sameFlushes && p.Roster == o.Roster && slices.Equal(p.Changes.Purges, o.Changes.Purges) && p.Equal(&o.History)
}

// DecodePacked is Decode for the inventory of a warm file.
func DecodePacked(b []byte) (*Inventory, error) {
	return decodeInto(&Inventory{packed: new(packedParts)}, b)
}

// countParts writes or reads the number of parts. A reader makes room for them.
func (c *coder) countParts(r *Inventory) {
	if r.packed != nil {
		list(c, &r.packed.parts, engine.Slots, func(*packedPart) {})
	} else {
		list(c, &r.Parts, engine.Slots, func(*Part) {})
	}
}

// eachPart yields all parts, for a writer or a reader.
func (c *coder) eachPart(r *Inventory) iter.Seq2[int, *Part] { return c.someParts(r, 0, r.Len()) }

// markedParts is a list of parts, each after its index. A reader passes no indexes.
func (c *coder) markedParts(r *Inventory, indexes []uint64, code func(*Part)) {
	list(c, &indexes, r.Len(), func(i *uint64) {
		if !c.index(i, r.Len()) {
			return
		}

		for _, p := range c.someParts(r, int(*i), int(*i)+1) {
			code(p)
		}
	})
}

func (c *coder) someParts(r *Inventory, from, to int) iter.Seq2[int, *Part] {
	return func(yield func(int, *Part) bool) {
		for i, p := range r.between(from, to, c.reading) {
			// Later formats complete the elements of these.
			if c.reading && r.packed != nil {
				p.Gaps = slices.Clone(p.Gaps)
				p.Handovers = slices.Clone(p.Handovers)
			}

			if !yield(i, p) {
				return
			}
		}
	}
}
