package engine

// evictCursor is how far the eviction of a segment has come. Between two holds the segment
// is an ordinary one with a dead hole in it, so the cursor may be dropped at any time.
type evictCursor struct {
	seg  uint32 // 0 = no eviction is under way
	off  uint32 // the next record
	kept uint32 // bytes of survivors at the front

	rescued bool // some of them have stayed for a promise
	waiting bool // some for a place in the shelter
	earned  bool // some by a verdict
}

// empty removes the records of a segment that have expired or that the
// policy rejects, and moves the survivors to the open segment of the main queue. When that is
// full they slide to the front of this segment instead, so eviction needs no memory. Copies
// with a share go to their own queue in the same way.
//
// It changes and looks at the given numbers of records at most, and reports whether the
// segment is done.
func (ev *evictor) empty(s *shard, id uint32, changes, looks int) (done bool) {
	g, c := &s.segs[id], evictCursor{seg: id}
	if s.evicting.seg == id {
		c = s.evicting
	}
	if c.off == 0 {
		s.notePrefixes(g) // keys that are evicted at once are too few for a survey
		s.fitPolicy()
	}
	s.closeSegment(id)
	s.working, g.floor = id, 0
	from, own := int(g.queue), int(g.lane)
	sparing := ev.sparesIn(s)
	evictsReplaced := ev.pressure > forceAll && ev.insists && ev.evicts && s.growing == nil && !sparing
	sparesCopies := g.judged != 0 && ev.pressure < forceFrom && !ev.lastResort
	sparesLeases := ev.byDeadline && ev.keeps == nil && ev.pressure < forceFrom

	// Keys that were loaded together are often hot together. Leaving their segment as it is costs so little
	// that a writer can pass a great many of them.
	filled := g.size
	intact := looks == unbounded && from != vault && ev.keeps == nil && !ev.custom && s.allRead(g)
	if intact {
		ev.work += int(g.count/8 + g.live/2048)
	} else {
		ev.work += int(g.count + g.live/512)
	}

	onlyCopies := c.kept == 0 // stay here
	home := own               // the lane of the survivors that stay here
	c.off, _ = s.someRecords(g, c.off, looks, func(l loc, r record) bool {
		changes--
		gone := expired(s.deadline(r), ev.now)
		lane, freq, stay := own, r.freq(), true
		into := main
		if sparesCopies && s.slot(r.slot()).replica {
			into = replicas
		}
		lease := sparesLeases && s.isLease(r)
		exempt := false
		switch {
		case gone, lease:
		case sparing && r.lasting():
			exempt = true
		case ev.keeps != nil:
			stay = ev.keeps(r)
		case into == replicas, ev.volatile && r.form() == formNone:
			exempt = true
		case ev.custom:
			freq = 0
			lane, stay = s.ask(l, r, own, ev.now, ev.pressure)
		default:
			freq, into, stay = ev.judge(s, r, from)
		}
		if !stay && !ev.breaksPromises && s.promised(r) {
			stay = true
			freq = max(freq, 0)
			into = vault
			if s.slot(r.slot()).replica {
				into = replicas
			}
		}
		if (gone || !stay) && (l != s.replaced || evictsReplaced) {
			if r.paged() && home == own {
				changes = 0 // it may free all that is needed, and so may each of its neighbours
			}
			s.expel(l, r, gone, from)
			return changes > 0
		}
		r.setFreq(freq)
		size := s.e.arena.sizeOf(r)
		// The segment can follow a demoted record into the class below only if no other
		// survivor is in it yet, and nobody can see it half done.
		if lane != own && home == own && (c.kept > 0 || looks != unbounded) && !s.hasSpace(main, lane, size) {
			lane = own
		}
		if !intact && s.hasSpace(into, lane, size) {
			s.reclass(l, r, lane)
			to := &s.segs[s.open[into][lane]]
			if into == main && to.newer != 0 && !ev.custom {
				s.renew(s.open[main][lane]) // in a quiet lane it may be next in line
			}
			to.proven = into == main
			if lease {
				to.postponed = ev.now + spareFor
			}
			s.transfer(g, to, l, r, size)
			return changes > 0
		}
		if c.kept == 0 {
			home = lane
		}
		if lease {
			g.postponed = ev.now + spareFor
		}
		c.rescued = c.rescued || into == vault
		c.waiting = c.waiting || into == shelter
		c.earned = c.earned || (into == main && !exempt)
		onlyCopies = onlyCopies && into == replicas
		s.reclass(l, r, home)
		s.slide(g, l, c.kept, uint32(size))
		c.kept += uint32(size)
		return changes > 0
	})
	s.working = 0
	switch {
	case g.count == 0:
		s.freeSegment(id)
	case !s.endSlide(g, c.kept, c.off):
		s.evicting = c
		return false
	default:
		into := main
		if onlyCopies {
			into = replicas
		} else if c.waiting && !c.earned {
			into = shelter
		} else if c.rescued && !c.earned {
			into = vault // a policy that goes by deadlines would pick it again and again
		}
		g.proven = into == main
		s.unlinkSegment(id)
		s.pushNewest(id, into, home)
		if !intact || g.size < filled {
			s.setOpen(into, home, id)
		}
	}
	if ev.probes || (sparing && s.e.SparedShare() >= CostlyShare) {
		s.ghosts.fit(s.e, s.keys)
	}
	return true
}

// ageing keeps minor keys from wearing out while the main queue spins, as it does when all its entries have
// been read. For them a turn counts only once while as much as the shard holds is evicted.
type ageing struct {
	until   uint64 // the last birth of a segment whose turn counts
	evicted int64  // bytes since that was set
}

// judge returns the policy's verdict on a record of a queue, and the queue in which it would stay.
func (ev *evictor) judge(s *shard, r record, from int) (reads, into int, stays bool) {
	into = main

	switch {
	case !ev.probes:
		reads, stays = ev.verdict(r.freq())
	case from == main && s.segs[s.working].born > s.ageing.until && s.isMinor(r):
		reads = r.freq()
		stays = true
	case from == main, from == vault:
		reads, stays = s.e.returns.JudgeOld(r.freq())
	default:
		family := s.familyOf(r)
		if from == small && r.freq() == 0 && s.e.returns.PartOf(family).Waits() && s.mayWait(r) {
			into = shelter
			stays = true
			break
		}

		overdue := s.olderOf(s.queues[main].oldest, s.working) == s.working
		reads, stays = s.e.returns.JudgeNew(s.hashOf(r), family, int(s.chargeOf(r)), r.freq(), overdue)
	}

	if reads > r.freq() && !s.served(s.e.place(r.slot())) {
		reads = r.freq() // see Passes
	}

	enough := 1
	if from == main {
		enough = maxFreq
	}
	return reads, into, stays && ev.pressure < forceAll && (ev.pressure < forceFrom || r.freq() >= enough)
}

// allRead reports whether a segment is full of served records that have a read.
func (s *shard) allRead(g *segment) bool {
	all := g.judged == 0 && g.live == g.size && g.size >= g.blocks<<s.e.arena.BlockShift/8*7
	s.eachRecord(g, 0, func(_ loc, r record) bool {
		all = all && r.freq() > 0
		return all
	})

	return all
}

// expel removes a record for the evictor. One that leaves the small queue alive leaves a ghost.
// Policies without that queue have ghosts only to measure what spared records cost.
func (s *shard) expel(l loc, r record, expired bool, from int) {
	h, why := s.hashOf(r), EventEvict
	s.ageing.evicted += s.chargeOf(r)
	if s.ageing.evicted > s.queuedBytes() {
		s.ageing = ageing{until: s.e.births.Load()}
	}

	if expired {
		why = EventExpire
	} else if from == small || from == shelter || (from == main && !s.e.policy.Load().probes) {
		s.ghosts.add(&s.e.arena, h)
	} else if from == main && s.e.returns.Samples(h) {
		s.e.returns.Evicted(h)
	}
	s.remove(r.slot(), h, l, why)
}
