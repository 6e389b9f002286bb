package engine

import "slices"

// As in Redis, a command that may write is one use of each key that it finds, whether it changes that
// key or not. A read or a write records an access by itself, and most commands make exactly one. The
// others are put right at their end, from the headers that their keys had at first: a SET NX that
// fails makes no access, and a GETSET makes two.

const (
	// maxUsedKeys bounds the keys of a command that are put right. Others keep the accesses that it made.
	maxUsedKeys = 8

	// completesWithin is for how many ms after an access a first deadline belongs to it. The time of
	// an access is kept in whole seconds, so this is the same second or the next.
	completesWithin = 1000

	timeBitsOfHeader  = (1<<timeBits - 1) << timeShift
	usageBitsOfHeader = timeBitsOfHeader | maxFreq<<freqShift
)

// commandUse is what a Txn knows of the command between BeginUse and EndUse.
type commandUse struct {
	active   bool
	looking  bool // nothing has been changed yet, so a key that is found is not of the command's own making
	keys     uint8
	renewals uint8 // accesses by a change of the deadline
	accesses int64 // Txn.accesses when the last of the keys was found
	hashes   [maxUsedKeys]uint64
	headers  [maxUsedKeys]uint32
}

// BeginUse begins a client's command that may write. Until EndUse, a change of a deadline is a use of
// the key; those that the node makes for its own reasons are not.
func (t *Txn) BeginUse() {
	t.use.active = true
	t.use.looking = true
	t.special = true
}

// EndUse ends that command, as Unlock does. After it, SettleUse does nothing.
func (t *Txn) EndUse() {
	t.use.active = false
	t.use.looking = false
	t.use.keys = 0
	t.use.renewals = 0
}

// LeavesRecency reports whether LeaveRecency was called.
func (t *Txn) LeavesRecency() bool { return t.noTouch }

// NoteUsage lets SettleUse reach a key that the command does not look at, or overwrites unseen.
func (t *Txn) NoteUsage(key []byte) {
	t.turn(key)
	h := t.hash(key)

	if l, r, _ := t.s.alive(t.slot, t.tag, h, key, t.Now()); l != 0 {
		t.noteFound(h, r)
	}
}

// noteFound remembers the header of a record that the command meets for the first time.
func (t *Txn) noteFound(h uint64, r record) {
	u := &t.use
	if u.keys == maxUsedKeys || slices.Contains(u.hashes[:u.keys], h) {
		return
	}

	u.hashes[u.keys] = h
	u.headers[u.keys] = r.lo
	u.keys++
	u.accesses = t.accesses()
}

// accesses grows with each access that is recorded in the current shard.
func (t *Txn) accesses() int64 { return t.s.hits + t.s.sets + int64(t.use.renewals) }

// UseIsSettled reports whether the command can do without SettleUse, which costs a lookup. oneKey
// says that it names only one.
func (t *Txn) UseIsSettled(oneKey bool) bool {
	return t.use.keys == 0 || (oneKey && !t.noTouch && t.accesses() == t.use.accesses+1)
}

// SettleUse leaves key with one access more than the command has found it with; after LeaveRecency, with
// none more. It may be repeated, and ignores a key that the command has not found.
func (t *Txn) SettleUse(key []byte) {
	t.turn(key)
	h := t.hash(key)
	i := slices.Index(t.use.hashes[:t.use.keys], h)
	if i < 0 {
		return
	}

	l, r := t.s.find(t.slot, t.tag, h, key)
	if l == 0 {
		return
	}

	header := t.use.headers[i]
	if !t.noTouch {
		header = accessed(header, t.s.e.tick())
	}

	if (header^r.lo)&usageBitsOfHeader != 0 {
		t.writeUsage(l, r, header)
	}
}

// writeUsage gives a record the reads and the time of another header, and returns its new one.
func (t *Txn) writeUsage(l loc, r record, from uint32) uint32 {
	header := (r.lo &^ usageBitsOfHeader) | (from & usageBitsOfHeader)
	write32(r.p, header)
	t.s.segs[t.s.segOf(l)].floor = 0 // its rank may have fallen
	return header
}

// noteRenewal records the access of a command that changes the deadline of r.
func (t *Txn) noteRenewal(r record) {
	t.use.renewals++
	now := t.s.e.recent()

	// Many clients store with SET or HSET and then EXPIRE. If that earned a read, all their keys would
	// pass for popular.
	if r.form() == formNone && now-lastAccess(r, now) <= completesWithin {
		write32(r.p, (r.lo&^timeBitsOfHeader)|(tickOf(now)<<timeShift))
		return
	}

	r.hit(tickOf(now))
}
