package protect

import (
	"bytes"
	"math"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/sdk/loader"
)

// One reader of a much-read key is told that it is missing shortly before that is true, and refills
// it while the others still hit. As in XFetch (Vattani, Chierichetti and Lowenstein, 2015), the lead
// follows the time that a load takes.
//
// XFetch lets each reader draw by itself, because they share nothing. Its lead therefore grows with the
// logarithm of the read rate, and so does the number of loads. The owner sees all readers, and can
// choose exactly one at a fixed lead.

const (
	// firstLead is the lead, in ms, before any load was seen.
	firstLead = 200
	// The lead is twice the load's time, and at least that time plus a slack for the loader's bad
	// moments: a tenth of the key's life, between these bounds in ms.
	leastSlack, mostSlack = 20, 1000
	// muchRead is how many reads must come within two leads of the deadline before one misses.
	muchRead = 3
	// noLead stands for the lead of a key whose loaders do not overwrite it. A refill would be wasted.
	noLead = math.MaxUint32
)

// djangoHeaders is in the first of the two keys that Django's cache_page reads for a page. Whoever
// refills the page stores both, so an early miss of this one would only cause a second query.
var djangoHeaders = []byte("views.decorators.cache.cache_header.")

// leads has the lead of keys that several readers wanted, since keys under one rule can differ widely.
// A cell holds half of a key's ID and the lead in ms. A key simply replaces another in its cell.
type leads [1 << 13]atomic.Uint64

func (t *leads) cell(id keyID) *atomic.Uint64 { return &t[id%keyID(len(t))] }

// note takes a load that took so many ms, for a value that has so many to live; negative: unknown.
func (t *leads) note(id keyID, took, life int64) {
	slack := int64(firstLead / 2)
	if life > 0 {
		slack = min(max(life/10, leastSlack), mostSlack)
	}
	lead := took + max(took, slack)
	if was := t.of(id); was > lead && was != noLead {
		lead += (was - lead) * 3 / 4 // a quick load says little about the next one
	}
	if life > 0 {
		lead = min(lead, max(life/2, 1))
	}
	t.set(id, lead)
}

func (t *leads) set(id keyID, lead int64) { t.cell(id).Store(uint64(id)>>32<<32 | uint64(lead)) }

// of returns the lead of a key, or 0.
func (t *leads) of(id keyID) int64 {
	if cell := t.cell(id).Load(); cell>>32 == uint64(id)>>32 {
		return int64(uint32(cell))
	}
	return 0
}

// lead is for keys without one of their own.
func (r *Rule) lead() int64 {
	took := r.loadTime.Load()
	if took == 0 {
		return firstLead
	}
	return took/16 + max(took/16, firstLead/2)
}

// Early reports whether a read that has found a value is answered with a miss. head is the beginning
// of the value. The slot need not be held: a store in between costs one load at most.
func (s *Service) Early(q *Read, r *Rule, slot uint16, key, head []byte, deadline int64) bool {
	if !r.Early && r.slow == 0 {
		return false
	}
	at := s.place(q.DB, slot, key)
	if r.slow > 0 { // the value may be older than the rule, or have come from another node
		s.marks.Load().change(at.id, hadValue, 0)
	}
	if !r.Early || deadline == 0 || s.inTrouble(r, at) {
		return false
	}

	now := s.o.Now()
	reread := q.Reading == protection.Rereads || (q.Seen != nil && q.Seen.Read(uint64(at.id), millis(now)))
	lead := s.leadOf(r, at)
	if lead == noLead || deadline-now > 2*lead || loader.IsLease(head) || bytes.Contains(key, djangoHeaders) {
		return false
	}
	if s.mayKeepState(at, head) || !s.chooses(r, at, moment{by: q.Caller, at: now}, deadline, !reread && deadline-now <= lead) {
		return false
	}

	r.early.Add(1)
	s.sentToLoad(q, at)
	return true
}

func (s *Service) leadOf(r *Rule, at place) int64 {
	if lead := s.leads.Load().of(at.id); lead != 0 {
		return lead
	}
	return r.lead()
}

// mayKeepState reports whether a key may be a counter or a lock. Marks get lost, so a number counts as
// one until it is seen to be loaded.
func (s *Service) mayKeepState(at place, head []byte) bool {
	known := s.marks.Load().of(at.id)
	return known&keepsState != 0 || (isNumber(head) && known&crowdLoaded == 0)
}

func isNumber(head []byte) bool {
	return len(head) > 0 && len(bytes.TrimLeft(head, "-.0123456789")) == 0
}

// chooses counts a read near the deadline, and reports whether it is the one to refill the key.
func (s *Service) chooses(r *Rule, at place, read moment, deadline int64, eligible bool) bool {
	now := read.at
	st := s.lock(at.slot)
	defer st.mu.Unlock()
	l := s.open(st, r, at)
	if l == nil {
		return false
	}
	if l.deadline != deadline {
		l.deadline, l.reads, l.refilled = deadline, 0, false
	}
	l.seen = now
	l.reads++
	if l.followsCheck(read.by, now) || l.refilled || l.reads <= muchRead || !eligible {
		return false
	}
	l.refilled, l.shared, l.began = true, true, 0
	s.miss(l, at.id, s.moment(read.by, now))
	return true
}
