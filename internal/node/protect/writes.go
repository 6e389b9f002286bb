package protect

import (
	"bytes"
	"cmp"
	"math/rand/v2"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/transport/server"
)

const (
	// maxDeletes bounds the deletes that are remembered exactly.
	maxDeletes = 1 << 18
	// maxEdits bounds the keys of one hold that rules apply to.
	maxEdits = 1 << 16
	// keepEdits and keepNames bound an Edits that is used again. The sample takes no more keys of one hold.
	keepEdits, keepNames = 256, 16 << 10
)

// Edits are the keys that one hold writes: a command, a transaction or a script. They are judged by
// what the hold leaves. So nothing inside it sees a rule, and a transaction that deletes a hash and
// writes it anew is a store.
type Edits struct {
	s       *Service
	session *server.Session // may be nil
	by      Caller
	alone   bool // the hold is one plain command
	edits   []edit
	names   []byte
}

type edit struct {
	rule     *Rule // may be nil
	from, to int   // of its key in names
	db       dbkey.DB
	slot     uint16
	weight   uint32 // for the sample
	deletes  bool   // if the key is missing in the end, that is a delete
	reads    bool   // it may renew a TTL, but stores nothing
	write    protection.Write
	found    bool  // before the hold
	size     int   // then
	deadline int64 // before the hold; in the end, the one to set or 0

	cut       bool // a delete limits its life
	nominated bool // before the hold
	graced    bool // see graceStore
	suspect   bool // its value may be older than a delete
}

// Edits begins a hold that may write. Settle must end it. alone says that it is no transaction or script.
func (s *Service) Edits(session *server.Session, alone bool) *Edits {
	e := s.edits.Get().(*Edits)
	e.session = session
	e.by = CallerOf(session)
	e.alone = alone
	return e
}

// Note must precede each command of the hold. Keys outside of the hold are the caller's to refuse.
func (e *Edits) Note(tx *engine.Txn, db dbkey.DB, cmd *command.Command, args [][]byte) {
	if !cmd.Flags.Has(command.Write) || cmd.ID == command.RingLatch {
		return
	}
	use := protection.UseOf(cmd.ID, args)
	write := protection.WriteOf(cmd.ID, args)
	var room [16]int
	for _, k := range cmd.AppendKeys(room[:0], args) {
		key := args[k]
		if e.merges(tx, db, key, use, write) {
			continue
		}
		d := edit{rule: e.s.book.Load().match(db, key), db: db, slot: e.s.o.Engine.Sharding.Slot(key), deletes: use == protection.Delete, reads: use.Reads(), weight: passed}
		if d.deletes {
			d.weight = e.s.sample.weigh(d.slot)
		} else if !d.reads && e.s.sample.follows(d.slot) {
			d.weight = followed
		}
		if d.rule == nil && (d.weight == passed || len(e.edits) >= keepEdits) {
			continue
		}
		if len(e.edits) >= maxEdits {
			if d.deletes {
				e.s.deleted(d.rule, e.s.place(db, d.slot, key), e.s.moment(e.by, tx.Now()), true)
			} else {
				d.rule.overLimit.Add(1)
			}
			continue
		}
		g, found := glance(tx, db, key)
		d.found = found
		d.nominated = found && e.s.nominated(&d, key)
		d.deadline = g.Deadline
		d.size = g.Size
		d.write = write
		d.from, d.to = len(e.names), len(e.names)+len(key)
		e.names, e.edits = append(e.names, key...), append(e.edits, d)
	}
}

// merges adds a command to the edit that one of the last commands has begun for its key, if there is one.
// A transaction that fills a key in several steps must answer one miss only.
func (e *Edits) merges(tx *engine.Txn, db dbkey.DB, key []byte, use protection.Use, write protection.Write) bool {
	const lookBack = 16
	if e.alone {
		return false
	}

	for i := max(len(e.edits)-lookBack, 0); i < len(e.edits); i++ {
		d := &e.edits[i]
		if d.db != db || !bytes.Equal(e.names[d.from:d.to], key) {
			continue
		}

		_, found := glance(tx, db, key)
		if !found && write == protection.Amends {
			write = protection.Replaces
		}
		d.write = max(d.write, write)
		d.reads = d.reads && use.Reads()
		d.deletes = d.deletes || found || use == protection.Delete
		return true
	}
	return false
}

func glance(tx *engine.Txn, db dbkey.DB, key []byte) (engine.Stat, bool) {
	selected := tx.DB()
	tx.Select(db)
	defer tx.Select(selected)
	return tx.Glance(key)
}

// Settle applies the rules to what the hold has left, and gives e back. patience is that of the
// connection, or nil.
func (e *Edits) Settle(tx *engine.Txn, patience *protection.Patience) {
	// All are judged before any is changed, because a key may be there twice.
	for i := range e.edits {
		d := &e.edits[i]
		d.deadline = e.judge(tx, d, e.names[d.from:d.to], patience)
	}
	for _, d := range e.edits {
		if d.deadline != 0 {
			d.shorten(tx, e.names[d.from:d.to])
		}
	}
	e.nominate(tx)
	if cap(e.edits) <= keepEdits && cap(e.names) <= keepNames {
		e.session = nil
		clear(e.edits)
		e.edits, e.names = e.edits[:0], e.names[:0]
		e.s.edits.Put(e)
	}
}

func (d *edit) shorten(tx *engine.Txn, key []byte) {
	selected := tx.DB()
	tx.Select(d.db)
	tx.Shorten(key, d.deadline)
	tx.Select(selected)
}

// judge notes a store or a delete, and returns the deadline that the key must get, or 0.
func (e *Edits) judge(tx *engine.Txn, d *edit, key []byte, patience *protection.Patience) (deadline int64) {
	g, found := glance(tx, d.db, key)
	deleted := !found && (d.found || d.deletes)
	s := e.s
	f := fill{moment: moment{by: e.by, at: tx.Now()}, write: d.write, existed: d.found, alone: e.alone,
		collection: g.Type != engine.TypeString, grew: g.Size > d.size}
	switch {
	case d.weight == passed:
	case deleted:
		s.sampleDelete(d, key, f.moment)
	case found:
		s.surveyValue(d, key, &f, &g)
		s.sampleStore(d, key, &f)
	}
	r := d.rule
	if r == nil || !found && !deleted {
		return 0
	}
	r.noteUse()
	at, now := s.place(d.db, d.slot, key), tx.Now()
	f.moment = s.moment(e.by, now)
	if deleted {
		r.rejections.written(at.id, false)

		// The writer may read its row back. If its reply waited behind others until the old row is
		// stored, it would find that, and nobody would load the new one.
		if s.deleted(r, at, f.moment, d.found) && e.session != nil {
			e.session.HurryParked()
		}
		return 0
	}
	if !loader.IsLease(g.Head()) {
		deadline = s.shortened(r, at, d, g.Deadline, now)
	}

	f.deadline = cmp.Or(deadline, g.Deadline)
	var limit int64
	if d.reads {
		limit = s.cutLimit(r, at)
	} else {
		limit = s.filled(r, at, &f)
	}
	if limit >= now && (f.deadline == 0 || limit < f.deadline) && !loader.IsLease(g.Head()) {
		r.heldOff.Add(1)
		deadline = limit
		d.cut = true
	}
	if r.Grace > 0 {
		s.graceStore(d, at, &f, &g)
	}

	if patience != nil && !d.reads {
		patience.Stored(key, millis(now))
	}
	return deadline
}

// shortened returns the deadline that jitter and holdoff make of a stored one, or 0 if they leave it.
func (s *Service) shortened(r *Rule, at place, d *edit, stored, now int64) (deadline int64) {
	if r.Jitter > 0 && stored > now && stored != d.deadline {
		if most := int64(float64(stored-now) * r.Jitter / 100); most > 0 {
			deadline = stored - rand.Int64N(most+1)
			r.jittered.Add(1)
		}
	}
	if r.holdoff == 0 {
		return deadline
	}
	limit := s.distrustedUntil(r, at, d, now)
	d.cut = limit >= now
	if d.cut && (stored == 0 || limit < cmp.Or(deadline, stored)) {
		r.heldOff.Add(1)
		return limit
	}
	return deadline
}

// deleted notes that a client has deleted a key, and reports whether that has overtaken the load of a string.
func (s *Service) deleted(r *Rule, at place, m moment, foundValue bool) (overtook bool) {
	st := s.lock(at.slot)
	defer st.mu.Unlock()
	if l := st.loads[at.id]; l != nil {
		overtook = l.began != 0 && !l.hash
		s.interrupt(l, m, foundValue)
	}
	if r.holdoff > 0 {
		s.distrust(st, at, m.at+r.holdoff-1) // an entry lives through the millisecond of its deadline
	}
	return overtook
}

// distrust remembers the last millisecond in which a value of a key may live.
func (s *Service) distrust(st *stripe, at place, limit int64) {
	if _, known := st.deleted[at.id]; !known {
		if s.deletes.Load() >= maxDeletes {
			s.bulk.addKey(at.id, limit)
			return
		}
		s.deletes.Add(1)
	}
	if st.deleted == nil {
		st.deleted = map[keyID]int64{}
	}
	st.deleted[at.id] = max(limit, st.deleted[at.id])
}

// distrustedUntil returns the last millisecond in which a value that is stored now may live, if that is
// not past.
func (s *Service) distrustedUntil(r *Rule, at place, d *edit, now int64) int64 {
	st := s.lock(at.slot)
	defer st.mu.Unlock()
	if limit := s.taken.Load()[at.slot].Load() + r.holdoff - 1; limit >= now && !d.found {
		s.distrust(st, at, limit) // an EXPIRE may follow
	}
	return max(st.deleted[at.id], s.bulk.limit(at.id, at.db, at.key, r.holdoff, now))
}

// Gained notes that the node begins to serve a slot. It cannot know what was deleted at the previous
// owner, so it takes every missing key of the slot for deleted just now.
func (s *Service) Gained(slot uint16) {
	if taken := s.taken.Load(); taken != nil && s.Ruled() {
		taken[slot].Store(s.o.Now())
	}
}

func (s *Service) forgetDeletes(st *stripe, now int64) {
	for id, until := range st.deleted {
		if until < now {
			delete(st.deleted, id)
			s.deletes.Add(-1)
		}
	}
	if len(st.deleted) == 0 {
		st.deleted = nil // a map never shrinks
	}
}
