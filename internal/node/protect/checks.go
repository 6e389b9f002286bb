package protect

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A caller who asks EXISTS and then GET does not expect a miss, and would not refill the key.

const (
	// A check spares its connection for checkHolds ms. With a pool the read may come on any other, so it
	// spares all for checkHoldsAll ms, or until its connection has read.
	checkHolds    = 1000
	checkHoldsAll = 50
	maxChecks     = 32
)

// check is the last time that a connection was told that a key exists.
type check struct {
	by   uint64
	at   int64
	read bool
}

// Checked notes a command for which protection.Checks holds.
func (s *Service) Checked(tx *engine.Txn, by Caller, db dbkey.DB, cmd *command.Command, args [][]byte) {
	var room [16]int
	for _, k := range cmd.AppendKeys(room[:0], args) {
		key := args[k]
		r := s.ForReads(db, key)
		if r == nil || !r.Early {
			continue
		}

		g, found := glance(tx, db, key)
		at := s.place(db, s.o.Engine.Sharding.Slot(key), key)
		now := s.o.Now()
		lead := s.leadOf(r, at)
		if !found || g.Deadline == 0 || lead == noLead || g.Deadline-now > lead+checkHolds {
			continue
		}

		st := s.lock(at.slot)
		if l := s.open(st, r, at); l != nil {
			l.noteCheck(by, now)
		}
		st.mu.Unlock()
	}
}

func (l *load) noteCheck(by Caller, now int64) {
	l.checks = slices.DeleteFunc(l.checks, func(c check) bool { return c.by == by.id || now-c.at > checkHolds })
	if len(l.checks) == maxChecks {
		l.checks = slices.Delete(l.checks, 0, 1)
	}
	l.checks = append(l.checks, check{by: by.id, at: now})
	l.seen = now
}

// followsCheck notes a read, and reports whether its caller may have been told that the key exists.
func (l *load) followsCheck(by Caller, now int64) bool {
	follows := len(l.checks) == maxChecks && now-l.checks[0].at <= checkHolds // some were dropped
	for i := range l.checks {
		c := &l.checks[i]
		switch {
		case c.by == by.id && now-c.at <= checkHolds:
			c.read = true
			follows = true
		case !c.read && now-c.at <= checkHoldsAll:
			follows = true
		}
	}
	return follows
}
