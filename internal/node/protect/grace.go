package protect

import (
	"bytes"
	"hash/maphash"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/expired"
)

// This file puts expired values into replies. outage.go and probes.go say when.

const (
	// maxGraceReply is up to how many bytes expired values may make a reply grow.
	maxGraceReply = 4 << 20
	// bulkOverhead is at least what a value takes in a reply beside its bytes.
	bulkOverhead = 16
)

// takesExpired reports whether a read may be given an expired value. A client that tracks would keep it.
func (q *Read) takesExpired() bool {
	if q.Cmd.ID != command.Get && q.Cmd.ID != command.MGet {
		return false
	}
	if q.waiter != nil {
		return !q.waiter.tracked
	}

	return !q.Session.Tracks()
}

// expiredValue returns the value that grace allows for a key which was just found missing. store may be nil.
func expiredValue(store *expired.Store, r *Rule, at place, now int64) (expired.Value, bool) {
	if store == nil {
		return expired.Value{}, false
	}

	v, found := store.Find(at.slot, at.db, at.key)
	return v, found && (now-v.Deadline <= r.Grace.Milliseconds())
}

// inTrouble reports whether a key has grace, and an outage of its database is declared.
func (s *Service) inTrouble(r *Rule, at place) bool {
	return (r.Grace > 0) && (len(s.outages.all()) > 0) && (s.outages.of(at, s.o.Now()) != nil)
}

// sparesWait reports whether a reader has no need to wait for a missing key.
func (s *Service) sparesWait(q *Read, r *Rule, at place, now int64) bool {
	if !s.inTrouble(r, at) || !q.takesExpired() {
		return false
	}

	_, found := expiredValue(s.grace.store.Load(), r, at, now)
	return found && !r.rejections.has(s.familyOf(at))
}

// admitsReload reports whether the reader of an expired value is sent to the database.
func (s *Service) admitsReload(r *Rule, at place, now int64) bool {
	o := s.outages.of(at, now)
	if o == nil {
		return true
	}

	var room [4 * maxName]byte
	shape := maphash.Bytes(s.seed, appendShape(room[:0], at.key))
	return o.probes.admits(r, at.id, shape, now)
}

// noteReload follows a store under a rule with grace.
func (s *Service) noteReload(r *Rule, at place, f *fill) {
	if f.write == protection.Replaces || f.write == protection.Adds {
		r.rejections.written(at.id, f.missed != 0)
	}

	if o := s.outages.of(at, f.at); o != nil {
		o.probes.stored(r, at.id, f.at)
	}
}

// noteServed follows the serving of a value that is so many ms past its TTL.
func (s *Service) noteServed(q *Read, r *Rule, at place, age, now int64) {
	s.grace.served.Add(1)
	if o := s.outages.of(at, now); o != nil {
		o.probes.noteServed(r, age, now)
	}

	// A reader that rejects the value is a loader, for which the next ones wait.
	if r.rejections.served(at.id, s.familyOf(at), now+max(r.collapse, r.slow)) {
		s.missed(q, r, at, now)
	}
}

// graceOf describes the expired values that a rule is serving.
func (s *Service) graceOf(r *Rule, now int64) controlapi.Grace {
	var state controlapi.Grace
	for _, o := range s.outages.all() {
		if (r.Grace > 0) && (now < o.ends) {
			state.Add(o.probes.state(r))
		}
	}

	state.Rejected = state.SinceMS != 0 && r.rejections.any()
	return state
}

// giveExpired replaces nulls in the reply that begins at mark. From the first on, the new reply is built
// behind the old one, so that each byte moves only twice.
func (s *Service) giveExpired(store *expired.Store, q *Read, tx *engine.Txn, mark int) {
	w := q.W
	end := len(w.Buf)
	copied := mark
	from := mark
	if q.Cmd.ID == command.MGet {
		from += bytes.IndexByte(w.Buf[mark:], '\n') + 1
	}

	room := maxGraceReply
	if w.Limit > 0 {
		room = min(room, w.Limit-(end-mark))
	}

	for _, key := range q.keys() {
		size, null := valueSize(w.Buf[from:])
		from += size
		if !null {
			continue
		}

		r, v := s.withholdsReload(store, q, tx, key, room)
		if r == nil {
			continue
		}

		w.Buf = append(w.Buf, w.Buf[copied:from-size]...)
		copied = from - size

		bulk := w.StartBulk()
		buf, ok := store.Append(w.Buf, s.o.Engine.Sharding.Slot(key), q.DB, key)
		if !ok {
			w.CutBulk(bulk)
			continue
		}

		w.Buf = buf
		w.EndBulk(bulk)
		copied = from
		room -= v.Size + bulkOverhead

		s.noteServed(q, r, s.place(q.DB, s.o.Engine.Sharding.Slot(key), key), tx.Now()-v.Deadline, tx.Now())
	}

	if len(w.Buf) > end {
		w.Buf = append(w.Buf, w.Buf[copied:end]...)
		w.Buf = append(w.Buf[:mark], w.Buf[end:]...)
	}
}

// withholdsReload returns the rule of a key if its reader is to get the expired value, or else nil.
func (s *Service) withholdsReload(store *expired.Store, q *Read, tx *engine.Txn, key []byte, room int) (*Rule, expired.Value) {
	r := s.ForReads(q.DB, key)
	if r == nil || r.Grace == 0 || len(s.outages.all()) == 0 {
		return nil, expired.Value{}
	}

	if _, found := tx.Glance(key); found { // MGET gives null for another type
		return nil, expired.Value{}
	}

	at := s.place(q.DB, s.o.Engine.Sharding.Slot(key), key)
	v, found := expiredValue(store, r, at, tx.Now())
	if !found || s.admitsReload(r, at, tx.Now()) || v.Size+bulkOverhead > room {
		return nil, v
	}

	return r, v
}
