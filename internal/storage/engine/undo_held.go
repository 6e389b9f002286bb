package engine

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// What an undo log holds back. Followers, watches, the Observer, the change log, fences and import
// windows only need to know that a key has changed, so a key's changes collapse into a few flags,
// and a loop of writes takes no memory. The Listener and subscribers hear everything, in its order.

// Outlet receives what the user of an undo log has given it to hold back.
type Outlet interface {
	// Publish sends a message of Undo.HoldMessage.
	Publish(channel, message []byte, shard bool)
	// Read notes a read of Undo.HoldRead.
	Read(key []byte)
}

// untold is what a saved key's changes have collapsed into.
type untold struct {
	basis      Stamp     // see mutation
	to         audience  // of all its mutations
	event      EventKind // for watchers and followers; 0: none
	written    bool      // see mutation.anew
	blind      bool
	edited     bool    // in more than its deadline
	changed    bool    // by more than renewals
	readBefore bool    // HoldRead, between two changes
	readAfter  bool    // HoldRead, after the last change
	edits      editSet // for the Auditor
	stays      bool    // Rollback could not put the key back
}

// editSet has the kinds of Edit that a key has had.
type editSet uint8

const (
	editedValue editSet = 1 << iota
	editedDeadline
	// editedAway: the key was deleted, or edited in one way twice. The values in between are not
	// kept, so the Auditor is told that the key's old value is gone.
	editedAway
)

// heldBack are the lists of an undo log that do not collapse.
type heldBack struct {
	told       []told
	notes      []note
	edits      []heldEdit
	operations []Operation // the few different ones that told refers to
}

// told is one thing that will be told, in its order.
type told struct {
	of        int32 // position in saved or, for a note, in notes
	kind      toldKind
	operation uint8 // position in operations
}

type toldKind uint8

const (
	toldOperation toldKind = iota // on a saved key
	toldExpiry                    // of a saved key
	toldEviction                  // of a saved key
	noteOperation                 // on another key
	noteMessage
	noteShardMessage
)

// note is a key that is not saved, or a channel with a message.
type note struct {
	data    []byte
	nameLen int32
	slot    uint16
	db      DB
}

// heldEdit is the first Edit of a saved key's value, or of its deadline.
type heldEdit struct {
	of                    int32
	kind                  EditKind
	found, ifAbsent       bool
	oldDeadline, deadline int64
}

// Bytes of the elements above, with spare capacity.
const toldBytes, noteBytes, editBytes = 12, 48, 32

// holdMutation holds back what is to be told of a saved key, and returns who must hear it now.
func (u *Undo) holdMutation(m *mutation, to audience) (now audience) {
	i := u.position(m.h, m.key)
	if i < 0 {
		return to
	}
	k := &u.saved[i]
	if u.restoring {
		if k.existed && (m.event == EventExpire || m.event == EventEvict) {
			return to // a key that makes room for another one's old value is really gone
		}
		return 0
	}
	if m.effect == removed {
		u.copyValue(i) // the record is still there
	}
	k.to |= to
	if to&toLog != 0 {
		if m.anew {
			k.basis = m.basis
			k.blind = m.blind
			k.written = true
		}
		k.edited = k.edited || !m.redated
		k.changed = k.changed || !m.renewal
	}
	if to&toWatchers == 0 {
		return 0
	}
	k.readBefore, k.readAfter = k.readBefore || k.readAfter, false
	switch {
	case m.event == EventExpire:
		k.event = 0
		u.hold(told{of: i, kind: toldExpiry})
	case m.event == EventEvict:
		k.event = 0
		u.hold(told{of: i, kind: toldEviction})
	case m.event != EventTTL || k.event == 0: // a new value outweighs a new deadline
		k.event = m.event
	}
	return 0
}

// holdEdit takes the place of the Auditor.
func (u *Undo) holdEdit(m *mutation, e *Edit) (held bool) {
	i := u.position(m.h, m.key)
	if i < 0 || u.restoring {
		return i >= 0
	}
	k, kind := &u.saved[i], editedValue
	if e.Kind == EditDeadline {
		kind = editedDeadline
	}
	if e.Kind == EditDelete || k.edits&(kind|editedAway) != 0 {
		k.edits |= editedAway
		return true
	}
	k.edits |= kind
	u.charge(editBytes)
	u.edits = append(u.edits, heldEdit{i, e.Kind, e.Found, e.IfAbsent, e.OldDeadline, e.Deadline})
	return true
}

// holdOperation takes the place of the Listener, for any key: operations keep their order.
func (u *Undo) holdOperation(slot uint16, db DB, op Operation, key []byte) {
	if u.restoring {
		return
	}
	which := slices.Index(u.operations, op)
	if which < 0 {
		which, u.operations = len(u.operations), append(u.operations, op)
	}
	t := told{of: u.position(u.e.hash.sum(key)^salt(u.e.swaps.Load().tagOf(db)), key), kind: toldOperation, operation: uint8(which)}
	if t.of < 0 {
		t.of, t.kind = u.addNote(slot, db, key, nil), noteOperation
	}
	u.hold(t)
}

// hold is called in the middle of a write, where the log cannot be abandoned. Trim does that.
func (u *Undo) hold(t told) {
	u.charge(toldBytes)
	u.told = append(u.told, t)
}

func (u *Undo) addNote(slot uint16, db DB, name, message []byte) (position int32) {
	u.charge(noteBytes + len(name) + len(message))
	u.notes = append(u.notes, note{u.copyOf(name, message), int32(len(name)), slot, db})
	return int32(len(u.notes) - 1)
}

// Trim abandons the log if what it holds back has taken it beyond its bound. Call it between commands.
func (u *Undo) Trim() {
	if u.overBound() && !u.kept {
		u.Abandon()
	}
}

func (u *Undo) overBound() bool { return u.drawn > 0 && u.e.undoBytes.Load() > maxUndo }

// HoldOperations holds back what the Listener hears of the hold's slot from now on, and not only from the first Save.
func (u *Undo) HoldOperations() { u.attach(u.t.s) }

// hidesFromWindow tells whether a key has had a change of which the import window has yet to hear. u may be nil.
func (u *Undo) hidesFromWindow(h uint64, key []byte) bool {
	if u == nil {
		return false
	}

	k := u.find(h, key)

	return k != nil && k.to&toWindow != 0
}

// HoldMessage publishes a message at Commit, or at once if the log is abandoned. It counts once for
// each receiver, which bounds the work of Commit.
func (u *Undo) HoldMessage(channel, message []byte, shard bool, receivers int) {
	if !u.abandoned && !u.charge(max(receivers-1, 0)*(noteBytes+len(channel)+len(message))) {
		u.Abandon()
	}
	if u.abandoned {
		u.outlet.Publish(channel, message, shard)
		return
	}
	t := told{of: u.addNote(0, 0, channel, message), kind: noteMessage}
	if shard {
		t.kind = noteShardMessage
	}
	u.hold(t)
}

// HoldRead passes a read on to the Outlet, in its order with the events of the key: a client that
// tracks the key must not be told to forget it for a write that came before its read.
func (u *Undo) HoldRead(key []byte) {
	if len(u.saved) > 0 {
		if k := u.find(u.t.hash(key), key); k != nil && k.event != 0 {
			k.readAfter = true
			return
		}
	}
	u.outlet.Read(key)
}

// tell passes on what was held back, or only what concerns the keys that stay after a Rollback.
// The log is detached.
func (u *Undo) tell(onlyStaying bool) {
	wanted := func(i int32) bool { return !onlyStaying || u.saved[i].stays }
	for _, e := range u.edits {
		if k := &u.saved[e.of]; wanted(e.of) && k.edits&editedAway == 0 {
			u.tellEdit(k, e)
		}
	}
	for i := range u.saved {
		if wanted(int32(i)) {
			u.tellChange(&u.saved[i])
		}
	}
	for _, t := range u.told {
		switch {
		case t.kind < noteOperation && wanted(t.of):
			u.tellOfKey(&u.saved[t.of], t)
		case t.kind >= noteOperation && !onlyStaying:
			u.tellNote(u.notes[t.of], t)
		}
	}
	for i := range u.saved {
		if wanted(int32(i)) {
			u.tellEvent(&u.saved[i])
		}
	}
}

// present returns the shard of a saved key, and its record unless that is 0.
func (u *Undo) present(k *saved) (*shard, loc, record) {
	s, _ := u.e.at(k.slot)
	l, r := s.find(k.slot, u.e.swaps.Load().tagOf(k.db), k.hash, k.key())
	return s, l, r
}

// deliver tells some of the consumers that a saved key's mutations were kept from.
func (u *Undo) deliver(k *saved, to audience, event EventKind, deadline int64) {
	s, _ := u.e.at(k.slot)
	m := mutation{key: k.key(), h: k.hash, deadline: deadline, slot: k.slot, db: k.db, event: event, anew: k.written, blind: k.blind}
	m.basis = k.basis
	m.redated = !k.edited
	m.renewal = !k.changed
	s.deliver(&m, to&k.to)
}

func (u *Undo) tellEdit(k *saved, e heldEdit) {
	s, l, r := u.present(k)
	a := s.audit
	a.edit = Edit{Kind: e.kind, Found: e.found, IfAbsent: e.ifAbsent, Slot: k.slot, Key: dbkey.Name(k.db, k.key()), OldDeadline: e.oldDeadline, Deadline: e.deadline}
	a.edit.OldType = k.typ
	if l != 0 {
		a.edit.Type = r.typ()
	}
	if e.found && e.kind != EditDeadline {
		a.edit.Old = k.value()
	}
	if (l != 0) && (e.kind != EditDeadline) && (e.kind != EditDelete) {
		a.edit.New = s.value(r)
	}
	a.Edited(&a.edit)
	a.edit = Edit{}
}

func (u *Undo) tellChange(k *saved) {
	if k.edits&editedAway != 0 {
		u.tellEdit(k, heldEdit{kind: EditDelete})
		if s, l, r := u.present(k); l != 0 {
			u.tellEdit(k, heldEdit{kind: EditWrite, deadline: s.deadline(r)})
		}
	}
	u.deliver(k, toLog|toWindow|toFollowers, k.event, 0)
	if k.readBefore {
		u.outlet.Read(k.key())
	}
}

func (u *Undo) tellOfKey(k *saved, t told) {
	switch t.kind {
	case toldExpiry:
		u.deliver(k, toWatchers|toFollowers, EventExpire, 0)
	case toldEviction:
		u.deliver(k, toWatchers|toFollowers, EventEvict, 0)
	default:
		u.e.announce(k.slot, k.db, u.operations[t.operation], k.key())
	}
}

func (u *Undo) tellNote(n note, t told) {
	name, message := n.data[:n.nameLen], n.data[n.nameLen:]
	if t.kind == noteOperation {
		u.e.announce(n.slot, n.db, u.operations[t.operation], name)
		return
	}
	u.outlet.Publish(name, message, t.kind == noteShardMessage)
}

func (u *Undo) tellEvent(k *saved) {
	if k.event != 0 {
		s, l, r := u.present(k)
		deadline := int64(0)
		if l != 0 {
			deadline = s.deadline(r)
		}
		u.deliver(k, toWatchers, k.event, deadline)
	}
	if k.readAfter {
		u.outlet.Read(k.key())
	}
}
