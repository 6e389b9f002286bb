package protect

import (
	"bytes"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/memcache"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/expired"
)

// This file says which values get grace, and puts them into replies. pace.go says when.

const (
	// maxGraceReply is up to how many bytes expired values may make a reply grow.
	maxGraceReply = 4 << 20
	// bulkOverhead is at least what a value takes in a reply beside its bytes.
	bulkOverhead = 16
	// keepUse is for how long, in ms, the use of a shape is not judged again.
	keepUse = 1000
)

// graceStore judges a write under a rule with grace. Locks are added, counters are numbers, and logins are
// rewritten: none of them gets grace.
func (d *edit) graceStore(at place, f *fill, size int, head []byte) {
	d.rule.pace.stored(at.id, f.missed, f.at)

	plain := f.alone && f.write == protection.Replaces && !f.collection && f.deadline != 0
	if !plain || d.cut || f.overtaken {
		return
	}

	// The most read keys are often loaded twice, and need grace most. But a login can be missed twice too, so
	// a duplicate must have the same size, and is judged as strictly as a value that nobody has asked for.
	rewrites := f.existed && !f.refills
	if rewrites && (f.missed == 0 || size != d.size) {
		return
	}

	d.loaded = f.missed != 0 && !rewrites
	d.graced = !isNumber(memcache.Data(head)) && !loader.IsLease(head) && !isLaravelLogin(at.key)
}

// nominate comes after jitter, whose change of the deadline would end the nomination.
func (s *Service) nominate(tx *engine.Txn, d *edit, key []byte) {
	store := s.grace.store.Load()
	if _, found := glance(tx, d.db, key); found && store != nil {
		store.Nominate(d.slot, d.db, key, d.loaded)
	}
}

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
func (s *Service) expiredValue(store *expired.Store, r *Rule, at place, now int64) (expired.Value, bool) {
	if store == nil {
		return expired.Value{}, false
	}

	v, found := store.Find(at.slot, at.db, at.key)
	return v, found && now-v.Deadline <= r.Grace.Milliseconds() && s.census.allowsGrace(at, v.Loaded, now)
}

// sparesWait reports whether a reader has no need to wait for a missing key.
func (s *Service) sparesWait(q *Read, r *Rule, at place, now int64) bool {
	if !r.pace.troubled() || !q.takesExpired() || r.pace.lacksRow(at.id) {
		return false
	}

	_, found := s.expiredValue(s.grace.store.Load(), r, at, now)
	return found
}

// allowsGrace judges a key by what others of its shape are used for. A value that no miss has asked for
// may come from a job that warms the cache, but under a token it is more likely a secret with a deadline.
func (c *census) allowsGrace(at place, loaded bool, now int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	e := c.entry(at.db, at.key, false)
	e.seen = now
	if now-e.judged > keepUse {
		e.judged = now
		e.verdict = e.use()
	}

	if loaded {
		return e.verdict == "" || e.verdict == controlapi.UseStored
	}

	return e.verdict == "" && !e.hasToken()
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
		buf, ok := store.Append(w.Buf, ring.Slot(key), q.DB, key)
		if !ok {
			w.CutBulk(bulk)
			continue
		}

		w.Buf = buf
		w.EndBulk(bulk)
		copied = from
		room -= v.Size + bulkOverhead

		r.pace.noteServed(tx.Now() - v.Deadline)
		s.grace.served.Add(1)
	}

	if len(w.Buf) > end {
		w.Buf = append(w.Buf, w.Buf[copied:end]...)
		w.Buf = append(w.Buf[:mark], w.Buf[end:]...)
	}
}

// withholdsReload returns the rule of a key if its reader is to get the expired value, or else nil.
func (s *Service) withholdsReload(store *expired.Store, q *Read, tx *engine.Txn, key []byte, room int) (*Rule, expired.Value) {
	r := s.ForReads(q.DB, key)
	if r == nil || r.pace == nil {
		return nil, expired.Value{}
	}

	if _, found := tx.Glance(key); found { // MGET gives null for another type
		return nil, expired.Value{}
	}

	at := s.place(q.DB, ring.Slot(key), key)
	v, found := s.expiredValue(store, r, at, tx.Now())
	if !found || r.pace.admits(at.id, tx.Now()) || v.Size+bulkOverhead > room {
		return nil, v
	}

	return r, v
}
