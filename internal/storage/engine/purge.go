package engine

import (
	"slices"
)

// A purge removes the keys that begin with a prefix, slot by slot, in short holds.
//
// It is a DEL of each such key, present or not, and so concerns all that a DEL concerns. Those who
// follow the entries here hear of each key: followers, watches, the Observer and the Listener. Those who
// have to know of absent keys too get the prefix instead, once for the slot: the change log, the
// import window, the fences and the Auditor. So none of them grows with the number of keys.
//
// A slot counts as purged only if it was served here from the beginning of the Purger to the end
// of its walk. Otherwise entries may have escaped, and whoever serves the slot next has to do it.

const (
	// purgeHomes is the most homes of an index page that one hold of a purge visits.
	purgeHomes = 4
	// removalCost is how many looks at a key take as long as one removal.
	removalCost = 8
	// longWalk is from how many keys on the Auditor hears of a slot again at the end of its walk.
	longWalk = 1 << 14
	// byPurge has the audience that a purge needs for each key.
	byPurge = byHandoff
)

// PurgeOptions say what a Purger does.
type PurgeOptions struct {
	Prefix
	DryRun    bool                  // it only counts
	Unaudited bool                  // the Auditor does not hear of it
	Spare     func(key []byte) bool // if not nil, which keys stay; runs under the shard lock
	// Pause is called between holds with the work that was done since, in looks at a key. If it
	// returns false, the slot is given up.
	Pause func(work int) bool
}

// Purger purges the slots that were served when it began. One goroutine at a time may use it.
type Purger struct {
	Keys, Bytes int64 // that it has removed, or counted

	e      *Engine
	o      PurgeOptions
	purge  []Purge       // itself, as a list
	terms  [Slots]uint32 // one more than the losses of each slot that was served; else 0
	joined map[*Purge][]Purge
	some   []found
}

// NewPurger begins a purge.
func (e *Engine) NewPurger(o PurgeOptions) *Purger {
	p := &Purger{e: e, o: o, joined: map[*Purge][]Purge{}}
	for s := range e.eachShard {
		for j := range s.slots {
			if s.served(j) {
				p.terms[s.slotNumber(j)] = uint32(s.slots[j].losses) + 1
			}
		}
	}
	p.purge = []Purge{{o.Prefix, e.stamp()}} // no earlier than the opening of any of those slots
	if !o.DryRun {
		e.AddRecentPurges(p.purge)
	}
	return p
}

// Has reports whether a slot was served when the Purger began.
func (p *Purger) Has(slot uint16) bool { return p.terms[slot] != 0 }

// Slot purges one slot, and reports whether that is complete.
func (p *Purger) Slot(slot uint16) (done bool) {
	defer p.tellHeir(slot)

	s, st := p.e.at(slot)
	for at, looked := uint64(0), 0; at < scanEnd; {
		s.mu.Lock()
		if !s.served(p.e.place(slot)) || p.terms[slot] != uint32(st.losses)+1 {
			s.unlock()
			return false
		}
		if at == 0 {
			p.note(s, slot)
		}
		var looks int
		at, looks = p.collect(s, slot, at)
		looked += looks
		p.remove(s, slot)
		if at >= scanEnd && looked >= longWalk { // a twin may have taken values since it first heard
			p.audit(s, slot)
		}
		s.unlock()
		s.mu.yield()
		if !p.o.Pause(1 + looks + removalCost*len(p.some)) {
			return false
		}
	}
	return true
}

// note keeps the prefix's entries from coming back to a slot from anywhere.
func (p *Purger) note(s *shard, slot uint16) {
	if p.o.DryRun {
		return
	}
	i := p.e.place(slot)
	if s.log.unlisted != nil {
		s.log.addPurges(i, p.e.logs.purges.listOf(Purge{p.o.Prefix, p.e.stamp()}))
		s.tellFollowersOfPurge(slot, p.o.Prefix)
	}
	if win := s.slots[i].win; win != nil {
		win.purged = p.with(win.purged)
	}
	for which := range s.fences {
		if f := &s.fences[which]; f.openAt(i) {
			f.filters[i].purged = p.with(f.filters[i].purged)
		}
	}
	p.audit(s, slot)
}

func (p *Purger) audit(s *shard, slot uint16) {
	if s.audit != nil && !p.o.Unaudited && !p.o.DryRun {
		s.audit.Purged(slot, p.o.Prefix)
	}
}

// with adds this purge to a list. Slots that have shared the list share the result.
func (p *Purger) with(list []Purge) []Purge {
	if len(list) == 0 {
		return p.purge
	}
	if p.joined[&list[0]] == nil {
		p.joined[&list[0]] = JoinPurges(list, p.purge)
	}
	return p.joined[&list[0]]
}

// collect finds the matching entries of a few homes from a scan position on.
func (p *Purger) collect(s *shard, slot uint16, at uint64) (next uint64, looks int) {
	p.some = p.some[:0]
	tag := p.e.swaps.Load().tagOf(p.o.DB)
	if s.keysIn(tag, p.e.place(slot)) == 0 {
		return scanEnd, 0
	}
	for homes := 0; homes < purgeHomes && len(p.some) < holdRecords && at < scanEnd; homes++ {
		var n int
		at, n = s.fromHome(slot, at, func(l loc, r record, h uint64) {
			if r.tag() != tag {
				return
			}
			if key := s.key(r); p.o.Covers(p.o.DB, key) && (p.o.Spare == nil || !p.o.Spare(key)) {
				p.some = append(p.some, found{l, h})
			}
		})
		looks += 1 + n
	}
	return at, looks
}

// remove counts what collect has found, and removes it.
func (p *Purger) remove(s *shard, slot uint16) {
	if len(p.some) == 0 {
		return
	}
	now := p.e.now()
	for _, f := range p.some {
		r := p.e.arena.record(f.l)
		if expired(s.deadline(r), now) {
			s.remove(slot, f.h, f.l, EventExpire)
			continue
		}
		if !s.withholdsRecord(r) {
			p.Keys++
			p.Bytes += s.chargeOf(r)
		}
		if p.o.DryRun {
			continue
		}
		if p.e.listener.Load() != nil {
			s.announce(slot, p.o.DB, OpDelete, s.key(r))
		}
		s.removeFor(&mutation{slot: slot, h: f.h, origin: byPurge, event: EventDelete, cause: CauseDeleted}, f.l)
	}
}

// purged reports whether one of some purges covers a key.
func purged(list []Purge, db DB, key []byte) bool {
	return len(list) > 0 && slices.ContainsFunc(list, func(p Purge) bool { return p.Covers(db, key) })
}
