package engine

import "bytes"

const (
	// undoBelow is the free memory under which an undo log is worth its copies.
	undoBelow = 64 << 20
	// maxUndo bounds the bytes of an undo log, with undoOverhead for each key.
	maxUndo      = 16 << 20
	undoOverhead = 128
)

// Undo is an undo log for writes that cannot be planned, as Claim needs it. It
// keeps old values and sets aside the memory for putting them back. Close it
// before its hold ends.
type Undo struct {
	t        *Txn
	before   map[string]*Item // nil for a key that was absent
	size     int
	need     Need
	reserved int64
}

// NewUndo returns an empty undo log, or nil if memory is not about to run out.
func (t *Txn) NewUndo() *Undo {
	if e := t.s.e; !t.MayRefuse() || e.allowed()-e.used.Load() > undoBelow {
		return nil
	}
	return &Undo{t: t, before: map[string]*Item{}}
}

// Save remembers a key that is about to change. After errs.ErrNoMemory, Rollback
// may find no room for it. Borrowed values are invalid afterwards.
func (u *Undo) Save(key []byte) error {
	t := u.t
	if u.size > maxUndo {
		return nil
	}
	if _, saved := u.before[string(key)]; !saved {
		var old *Item
		it, found := t.Peek(key)
		if found {
			old = &Item{Value: bytes.Clone(it.Value), Deadline: it.Deadline}
			t.Plan(&u.need, len(key)+len(it.Value))
		}
		u.before[string(key)] = old
		u.size += len(key) + len(it.Value) + undoOverhead
	}
	more := t.room(&u.need) - u.reserved
	if more <= 0 || u.need.records == 0 || t.s.e.policy.Load().evicts {
		return nil
	}
	defer t.mutated()
	if err := t.s.reserve(more, more); err != nil {
		return err
	}
	u.reserved += more
	return nil
}

// Rollback puts the saved keys back, and reports whether all are as they were. To
// feeds and observers these are writes like others.
func (u *Undo) Rollback() (complete bool) {
	if u.size > maxUndo {
		return false
	}
	t := u.t
	t.s.claimed += u.reserved
	u.reserved, t.special, complete = 0, true, true
	for name, old := range u.before {
		key := []byte(name)
		switch now, found := t.Peek(key); {
		case old == nil:
			if found && t.Delete(key) {
				t.Announce(OpDelete, key)
			}
		case found && now.Deadline == old.Deadline && bytes.Equal(now.Value, old.Value):
		case t.Set(key, old.Value, old.Deadline) == nil:
			t.Announce(OpSet, key)
		default:
			complete = false
		}
	}
	return complete
}

// Abandon makes Rollback fail, after a change that Save was not told of.
func (u *Undo) Abandon() { u.size = maxUndo + 1 }

// Close gives back the memory that was set aside.
func (u *Undo) Close() {
	u.t.s.e.used.Add(-u.reserved)
	u.reserved = 0
}
