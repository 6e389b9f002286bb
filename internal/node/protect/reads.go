package protect

import (
	"bytes"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/node/replacement"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/memcache"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// Read is a client's read outside of transactions and scripts. With its slot held, the node calls Hold,
// and unless that has taken the read, executes it and calls Answered.
type Read struct {
	Session  *server.Session // nil once it has waited here
	Cmd      *command.Command
	Args     [][]byte
	DB       dbkey.DB
	W        *resp.Writer
	Reading  protection.Reading   // never Exempt
	Patience *protection.Patience // of its connection; nil at first, and for a proxy
	Caller   Caller
	Seen     *protection.Seen  // of its connection; nil for a proxy, without early, and once it has waited
	Admitted replacement.Stamp // for Options.Resume: GETEX also writes, and the process may stand still while it waits

	waiter *waiter
}

// keys returns the arguments that are keys.
func (q *Read) keys() [][]byte { return protection.KeysOfRead(q.Cmd.ID, q.Args) }

// waited reports whether the read has been told to wait before.
func (q *Read) waited() bool { return q.Reading == protection.Again || q.Reading == protection.Late }

// polls reports whether the read is a proxy's first attempt.
func (q *Read) polls() bool { return q.Reading == protection.Polls || q.Reading == protection.Rereads }

// Hold reports whether a read waits, because another client is loading one of its keys. Its reply is
// then parked or, for a proxy, says so. A read that waits is given none of its keys to load, so two
// reads never wait for each other. patience returns that of the connection.
func (s *Service) Hold(q *Read, tx *engine.Txn, patience func() *protection.Patience) bool {
	s.retireOutages()
	if q.Reading == protection.Late || s.loads.Load() == 0 {
		return false
	}
	for _, key := range q.keys() {
		r := s.ForReads(q.DB, key)
		if r == nil || r.collapse == 0 {
			continue
		}
		_, found := tx.Glance(key)
		if found && !q.waited() {
			continue
		}
		at, now := s.place(q.DB, s.o.Engine.Sharding.Slot(key), key), s.o.Now()
		if !found && s.sparesWait(q, r, at, now) {
			continue
		}
		h := s.held(q, r, at, found, now)
		until := h.until
		overdue := max(until-h.longest+r.collapse/2, now)
		told := protection.Wait{Left: millis(until - now), Rule: r.id, HadValue: h.hadValue, Overdue: millis(overdue - now)}
		switch {
		case until == 0:
			continue
		case q.waiter != nil:
			if now >= q.waiter.until.Load() {
				return false
			}
			s.enqueue(q.waiter, at, now, until)
			return true
		case q.Reading != protection.Waits:
			if q.polls() {
				r.waited.Add(1)
			}
			q.W.Buf = told.Append(q.W.Buf)
			return true
		}
		if h.ownMiss != 0 {
			makeWay(q.Session, h.ownMiss, now)
		}
		q.Patience = patience()
		if !q.Patience.Waits(told, millis(now)) {
			continue
		}
		w := s.park(q, told, now+h.longest)
		if w == nil {
			r.overLimit.Add(1)
			return false
		}
		w.overdue = overdue
		w.yields = r.Yield && h.few
		r.waited.Add(1)
		s.enqueue(w, at, now, until)
		return true
	}
	return false
}

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

// outcome is what a read has found under rules with collapse.
type outcome struct {
	rule    *Rule
	missing []byte // one of its keys, or nil
}

// Answered looks at the reply to a read, which begins at mark. It notes the keys that the client will
// load now, and turns hits into early misses.
func (s *Service) Answered(q *Read, tx *engine.Txn, mark int) {
	w, use := q.W, protection.Uses[q.Cmd.ID]
	if len(w.Buf) == mark || w.Buf[mark] == '-' || w.Wanted > 0 {
		return
	}
	if store := s.grace.store.Load(); store != nil && q.takesExpired() {
		s.giveExpired(store, q, tx, mark)
	}
	var out outcome
	if use == protection.ReadValues {
		s.answeredEach(q, tx, mark, &out)
	} else if s.answered(q, tx, q.keys()[0], protection.LooksMissing(use, w.Buf[mark:]), &out) {
		w.Buf = w.Buf[:mark]
		q.writeMiss(use)
	}
	if out.rule != nil && q.waited() {
		q.countWait(out, s.o.Now())
	}
}

// answeredEach is Answered for the values of MGET.
func (s *Service) answeredEach(q *Read, tx *engine.Txn, mark int, out *outcome) {
	w := q.W
	from := mark + bytes.IndexByte(w.Buf[mark:], '\n') + 1
	to := from // the values move up behind an early miss
	for _, key := range q.keys() {
		size, null := valueSize(w.Buf[from:])
		if (null || s.Ruled()) && s.answered(q, tx, key, null, out) {
			miss := resp.Writer{Buf: w.Buf[:to], Proto: w.Proto} // a null is shorter than any value
			miss.Null()
			from, to = from+size, len(miss.Buf)
			continue
		}
		if to != from {
			copy(w.Buf[to:], w.Buf[from:from+size])
		}
		from, to = from+size, to+size
	}
	w.Buf = w.Buf[:to]
}

// valueSize returns the length of the bulk string or null with which a reply goes on.
func valueSize(reply []byte) (size int, null bool) {
	switch {
	case reply[0] == '_':
		return len("_\r\n"), true
	case reply[1] == '-':
		return len("$-1\r\n"), true
	}
	end := 1
	for ; reply[end] != '\r'; end++ {
		size = 10*size + int(reply[end]-'0')
	}
	return end + 2 + size + 2, false
}

// answered handles one key of a read, and reports whether it misses although it has a value.
func (s *Service) answered(q *Read, tx *engine.Txn, key []byte, null bool, out *outcome) (withheld bool) {
	r := s.ForReads(q.DB, key)
	if r == nil && !null {
		return false
	}
	slot := s.o.Engine.Sharding.Slot(key)
	if r == nil {
		if weight, counts := s.Picks(slot); counts {
			if _, found := tx.Glance(key); !found {
				s.SampleMiss(q.Caller, q.DB, slot, key, weight)
			}
		}
		return false
	}
	if r.collapse > 0 && out.rule == nil {
		out.rule = r
		if q.waited() {
			r.batches.resumed(q.Caller, s.o.Now())
		}
	}
	if !null && !r.Early && r.slow == 0 && !q.waited() {
		return false
	}

	g, found := tx.Glance(key)
	if found && !q.waited() {
		return !null && !q.renews() && s.Early(q, r, slot, key, g.Head(), g.Deadline)
	}
	at := s.place(q.DB, slot, key)
	if (found && !s.doubted(q, at)) || (!found && !null) {
		return false
	}

	s.missed(q, r, at, s.o.Now())
	s.sentToLoad(q, at)
	if r.collapse > 0 {
		out.rule = r
		out.missing = key
	}
	return found
}

// sentToLoad tells the sample and the connection's memory of a miss under a rule.
func (s *Service) sentToLoad(q *Read, at place) {
	if q.Seen != nil {
		q.Seen.Missed(uint64(at.id))
	}
	if weight, counts := s.Picks(at.slot); counts {
		s.SampleMiss(q.Caller, at.db, at.slot, at.key, weight)
	}
}

// renews reports whether a read sets the TTL of its key, which then needs no early refill.
func (q *Read) renews() bool {
	if q.Cmd.ID == command.RingMeta {
		return slices.ContainsFunc(q.Args[5:], func(flag []byte) bool { return bytes.HasPrefix(flag, []byte("T")) })
	}
	return q.Cmd.ID.Is(command.ChangesTTL) && len(q.Args) > 2
}

// writeMiss appends the reply for a missing key.
func (q *Read) writeMiss(use protection.Use) {
	w := q.W
	switch use {
	case protection.ReadFields:
		w.Array(len(q.Args) - 2)
		for range q.Args[2:] {
			w.Null()
		}
	case protection.ReadList:
		w.Array(0)
	case protection.ReadMap:
		w.Map(0)
	case protection.Meta:
		args := make([][]byte, len(q.Args))
		for i, arg := range q.Args {
			args[i] = bytes.Clone(arg) // or those of every read would escape to the heap
		}
		m := memcache.Meta{Key: args[2], Verb: args[3], Flags: args[5:]}
		w.Bulk(m.Execute(nil))
	default:
		w.Null()
	}
}

// countWait counts how a wait has ended.
func (q *Read) countWait(out outcome, now int64) {
	if out.missing == nil {
		out.rule.saved.Add(1)
	} else {
		out.rule.inVain.Add(1)
	}
	switch {
	case q.waiter == nil:
	case out.missing == nil:
		q.Patience.Served(out.rule.id)
	case !q.waiter.hurried.Load():
		key := bytes.Clone(out.missing) // or the keys of every read would escape
		spent := q.Reading == protection.Late
		if spent {
			q.Patience.GaveUp(out.rule.id, key)
		}
		if q.waiter.session.Multiplexes() {
			q.Patience.Stalled(q.waiter.told, key, spent, millis(now))
		}
	}
}
