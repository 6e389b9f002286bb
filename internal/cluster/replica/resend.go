package replica

import (
	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// FLUSHDB reaches the nodes one after the other, and on each removes the copies too. So a receiver
// that is flushed after this node loses the copies of what was written here in between. Beginning
// the slots anew, as after FLUSHALL, would cost the copies of all other databases. Instead the keys
// of that one database are sent again when every node has been flushed.

// resending is the walk over the keys of one database.
type resending struct {
	on   bool
	db   dbkey.DB
	slot int
	at   uint64 // within the slot
}

// noteFlush plans the walk for the database that a name stands for.
func (t *target) noteFlush(whole []byte, now int64) {
	db, _ := dbkey.Split(whole)
	t.resendAt[db] = now + handoff.FlushWithin.Milliseconds()
}

// resend logs keys of a walk that is due, as long as that leaves the stream to current changes.
func (t *target) resend() {
	r := &t.resending
	for t.readyToResend() {
		slot, done := uint16(r.slot), true
		if t.s.eng.Serving(slot) && t.s.eng.CountInSlot(r.db, slot) > 0 {
			r.at, done = t.s.eng.SlotKeys(slot, r.at, copyKeys, func(name []byte) {
				if db, _ := dbkey.Split(name); db == r.db {
					t.repeat(slot, name)
				}
			})
		}
		if done {
			r.slot, r.at = r.slot+1, 0
			r.on = r.slot < handoff.MaxSlots
		}
	}
}

func (t *target) repeat(slot uint16, name []byte) {
	if t.state(slot) < copyFills {
		return
	}

	tx := t.s.eng.LockAny(slot)
	defer tx.Unlock()

	tx.Repeat(t.follower, name)
}

// readyToResend begins the next walk if none is on, and reports whether one can go on now.
func (t *target) readyToResend() bool {
	for db, due := range t.resendAt {
		if !t.resending.on && t.s.eng.Now() >= due {
			t.resending = resending{on: true, db: db}
			delete(t.resendAt, db)
		}
	}
	if !t.resending.on {
		return false
	}

	waiting, _ := t.follower.Backlog()

	return waiting < copyKeys
}
