package engine

import "slices"

// A script that sets a few bits of a long string should not copy all of it. So the undo log leaves
// such a value where it is, and keeps only its length and the bytes that are overwritten. It puts the
// old value together when that is needed: before any other write, when the key goes, and at Rollback.

const (
	// maxUncopied bounds the values that one log may still have to copy.
	maxUncopied = maxUndo / 2
	// maxPatched bounds the bytes of its patches. Beyond that, whole values are saved.
	maxPatched = undoFree / 2
	// patchBytes is the size of a patch without its bytes, with spare capacity.
	patchBytes = 48
)

// patch is bytes of a saved string as they were before one write.
type patch struct {
	of  int32 // position in saved
	off int32
	was []byte
}

// patchLog is the part of an undo log for strings that it has not copied.
type patchLog struct {
	patches  []patch
	patched  int // see maxPatched
	uncopied int // see maxUncopied
}

// SaveForEdit is Save for a key whose value will be changed only through a String, if at all. Its
// deadline may change, and it may be removed.
func (u *Undo) SaveForEdit(key []byte) error { return u.save(key, true) }

// mayLeave reports whether the value of a record can stay uncopied.
func (u *Undo) mayLeave(s *shard, r record) bool {
	return r.typ() == TypeString && !r.compressed() && r.vlen() >= longString && u.uncopied+r.vlen() <= maxUncopied && !s.needsWholeValue(r.vlen())
}

// savePatch is called before the bytes [from, to) of a string are overwritten.
func (u *Undo) savePatch(x *String, from, to int) {
	i := u.position(x.h, x.key)
	if i < 0 {
		return
	}

	to = min(to, int(u.saved[i].uncopied))
	if from >= to {
		return
	}
	if u.patched+to-from > maxPatched {
		u.copyValue(i)
		return
	}

	x.Each(from, to, func(piece []byte) bool {
		u.patches = append(u.patches, patch{i, int32(from), u.copyOf(piece, nil)})
		u.patched += patchBytes + len(piece)
		u.charge(patchBytes + len(piece))
		from += len(piece)
		return true
	})
}

// copyValue puts the old value of saved[i] together, unless the log has it.
func (u *Undo) copyValue(i int32) {
	k := &u.saved[i]
	size := int(k.uncopied)
	if size == 0 {
		return
	}

	k.uncopied = 0
	s, l, r := u.present(k)
	if l == 0 {
		k.lost = true // see shard.orphan
		return
	}

	u.charge(size)
	x := String{t: &s.txn, key: k.key(), r: r}
	x.measure()
	k.data = x.AppendTo(append(make([]byte, 0, len(x.key)+size), x.key...), 0, size)
	for _, p := range slices.Backward(u.patches) {
		if p.of == i {
			copy(k.value()[p.off:], p.was)
		}
	}
}
