package engine

import "github.com/ringcache/ringcache/internal/protocol/dbkey"

// Auditor hears what clients are about to do to the keys of served slots, with what the logs of followers lack:
// changes that find no key, and what a write replaces. Expiry, eviction and entries that arrive from
// elsewhere are no edits. It is called under the shard's lock, with the rules of an Observer.
type Auditor interface {
	// Edited borrows the Edit and its bytes. A write may still fail for lack of memory.
	Edited(*Edit)
	Flushed(slot uint16)
	FlushedDB(slot uint16, db DB)
	Purged(slot uint16, prefix Prefix)
}

// EditKind says what an Edit does.
type EditKind uint8

const (
	EditWrite    EditKind = iota
	EditLapse             // a write whose deadline has passed
	EditDeadline          // only the deadline is set
	EditDelete            // or Txn.Outdate, or a change of pages; nothing is told but the key
)

// Edit is a client's change of a key.
type Edit struct {
	Kind                  EditKind
	Found                 bool
	IfAbsent              bool // the client wants the write only where the key is absent
	Slot                  uint16
	Key                   []byte // its name: package dbkey
	OldType, Type         Type   // of Old and New
	Old, New              []byte // the values of a write; Old only if it has found the key
	OldDeadline, Deadline int64
}

// audit is the state of a shard that has an Auditor.
type audit struct {
	Auditor
	edit   Edit
	copies []byte // of key and value, for the reason given at tell
}

// auditKeep is up to how many bytes a shard keeps for its copies.
const auditKeep = 16 << 10

// Audit makes a the Auditor; nil for none.
func (e *Engine) Audit(a Auditor) {
	for s := range e.eachShard {
		s.audit = nil
		if a != nil {
			s.audit = &audit{Auditor: a}
		}
	}
}

// edited calls the Auditor. old is the key's record, or 0.
func (s *shard) edited(kind EditKind, m *mutation, old loc) {
	a := s.audit
	if m.unaudited || s.txn.unaudited || !s.served(s.e.place(m.slot)) {
		return
	}
	a.copies = dbkey.Append(a.copies[:0], m.db, m.key)
	a.edit = Edit{Kind: kind, Found: old != 0, Slot: m.slot, Key: a.copies, Type: m.typ, IfAbsent: m.kind == acquiringWrite}
	if kind != EditDelete {
		a.edit.Deadline = m.deadline
	}
	writes := (kind == EditWrite) || (kind == EditLapse)
	if writes {
		a.copies = append(a.copies, m.value...)
		a.edit.New = a.copies[len(a.edit.Key):]
	}
	if old != 0 {
		r := s.e.arena.record(old)
		a.edit.OldType, a.edit.OldDeadline = r.typ(), s.deadline(r)
		if writes {
			a.edit.Old = s.wholeValue(r)
		}
	}
	if s.undo == nil || !s.undo.holdEdit(m, &a.edit) {
		a.Edited(&a.edit)
	}
	a.edit = (Edit{})
	if cap(a.copies) > auditKeep {
		a.copies = nil
	}
}

// auditMutation tells the Auditor what a client is about to do to the record at old, which may be 0.
func (s *shard) auditMutation(m *mutation, old loc) {
	switch m.event {
	case EventDelete:
		s.edited(EditDelete, m, 0)
	case EventTTL:
		s.edited(EditDeadline, m, old)
	default:
		if old != 0 && (m.paged || !s.isComparable(s.e.arena.record(old))) {
			s.auditUncompared(m)
			return
		}
		if win := s.slot(m.slot).win; old == 0 && win != nil && !win.refuses(m.db, m.h, m.key) {
			s.edited(EditDelete, m, 0) // it may replace a value that has yet to be imported
		}
		kind := EditWrite
		if m.lapses() {
			kind = EditLapse
		}
		s.edited(kind, m, old)
	}
}

// isComparable reports whether the Auditor is given the value of a record that is replaced.
func (s *shard) isComparable(r record) bool {
	return !r.paged() || (r.typ() == TypeString && s.bodyOf(r).size <= s.e.MaxValue())
}

// auditUncompared tells of a write without its values: the old one is gone, and a string is new.
func (s *shard) auditUncompared(m *mutation) {
	s.edited(EditDelete, m, 0)
	if m.typ == TypeString && !m.lapses() {
		s.edited(EditWrite, m, 0)
	}
}

// Unaudited keeps the changes of this hold from the Auditor. It is not for a Span.
func (t *Txn) Unaudited() { t.unaudited, t.special = true, true }

// Outdate tells the Auditor that a command is meant to replace or remove the value of key, although
// there may be none here. One that is withheld goes, or it would be served once its file is verified.
func (t *Txn) Outdate(key []byte) {
	t.turn(key)
	if t.s.withholding.Load() != 0 || t.s.audit != nil {
		m := t.mutation(byClient, EventDelete, key)
		t.s.beforeOutdating(&m)
	}
}

// Stat is what can be told of an entry without putting a large value together.
type Stat struct {
	Type     Type
	Paged    bool // then only a string has a Head
	Size     int
	Reads    int // see Txn.Usage
	Deadline int64

	head []byte
	// A compressed record is decoded only for the few callers of Head.
	s          *shard
	compressed record
}

const headOfValue = 32

// Head returns the first bytes of the value. The call and the bytes are valid as long as Item.Value is.
func (g *Stat) Head() []byte {
	if g.s == nil {
		return g.head
	}

	value := g.s.decoded(g.compressed)
	return value[:min(len(value), headOfValue)]
}

// Stat describes key, without counting or changing recency.
func (t *Txn) Stat(key []byte) (Stat, bool) {
	l, r := t.live(key)
	if l == 0 {
		return Stat{}, false
	}
	return t.statOf(r), true
}

func (t *Txn) statOf(r record) Stat {
	g := Stat{Type: r.typ(), Paged: r.paged(), Size: t.s.sizeOfValue(r), Reads: r.freq(), Deadline: t.s.deadline(r)}
	if g.Paged {
		if g.Type == TypeString {
			first := t.s.e.arena.pageOf(t.s.bodyOf(r), 0)
			g.head = first[:min(len(first), headOfValue)]
		}
		return g
	}
	if r.compressed() {
		g.s = t.s
		g.compressed = r
		return g
	}
	n := min(g.Size, headOfValue)
	if r.large() {
		g.head = t.s.e.arena.flat(r.chain(), r.klen(), n)
	} else {
		g.head = t.s.value(r)[:n]
	}
	return g
}

// Adopt stores a value from another cluster as an unread entry, unless key is present or the deadline
// has passed. That is no change by a client. A guest has to be read here to stay: it makes no use of
// a ghost, and does not tune the policy. The errors are those of Set.
func (t *Txn) Adopt(key []byte, typ Type, value []byte, deadline int64, guest bool) (stored bool, err error) {
	w, err := t.foreignCopyOf(key, typ, value, deadline)
	if err != nil {
		return false, err
	}
	defer t.mutated()
	if old, _ := t.s.before(&w.mutation); old != 0 || w.lapses() {
		return false, nil
	}
	if guest {
		w.kind = guestWrite
	}
	err = t.s.store(&w, 0)
	return err == nil, err
}
