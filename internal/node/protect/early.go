package protect

import (
	"bytes"
	"math"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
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
func (s *Service) Early(r *Rule, db dbkey.DB, slot uint16, key, head []byte, deadline int64) bool {
	if !r.Early || deadline == 0 {
		return false
	}
	at, now := s.place(db, slot, key), s.o.Now()
	lead := s.leads.Load().of(at.id)
	if lead == 0 {
		lead = r.lead()
	}
	if lead == noLead || deadline-now > 2*lead || loader.IsLease(head) || bytes.Contains(key, djangoHeaders) {
		return false
	}
	if !s.chooses(r, at, deadline, now, lead) {
		return false
	}
	r.early.Add(1)
	s.offerMiss(db, slot, key)
	return true
}

// chooses counts a read near the deadline, and reports whether it is the one to refill the key.
func (s *Service) chooses(r *Rule, at place, deadline, now, lead int64) bool {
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
	if l.refilled || l.reads <= muchRead || deadline-now > lead {
		return false
	}
	l.refilled, l.shared, l.began = true, true, 0
	l.miss(r, now)
	return true
}
