package simulator

import (
	"slices"
	"time"
)

// Check 2, nothing lost without a cause. Whatever can cost keys excuses, when it happens, exactly
// the values that the table in excuses.go lets it take. All others must be there at the next audit.

const (
	// withheldFor is how long the entries of a warm file are withheld at most.
	withheldFor = time.Hour
	// harmsFor is how long the members must stay the same until a lost one concerns no new warm file.
	harmsFor = 11 * time.Second
	// holdersKept is how many of the processes that have held a slot are remembered.
	holdersKept = 8
	// listLeast is the least number of changes that a list holds.
	listLeast = 100_000
	// listFull is the least number of changes that fill the list of a node in a cluster.
	listFull = 500_000
)

// values calls fn for each value that a site has to have. w.mu is held.
func (w *world) values(s *site, fn func(k *key, v *change)) {
	for _, k := range w.keys {
		if v := k.latest(s); v != nil && v.excuse == noExcuse {
			fn(k, v)
		}
	}
}

// served tells whether a process other than one has a value and serves its slot.
func (s *site) served(k *key, v *change, except *process) bool {
	return slices.ContainsFunc(s.running(), func(p *process) bool {
		return p != except && !p.closing && p.node.Serving(k.slot) && holds(p, k, v)
	})
}

// harm follows the loss of what a process knew. The warm files of others cannot be verified
// any more, and in a split the other side's entries fade.
func (w *world) harm(s *site) {
	s.harmed = true
	s.lastHarm = time.Now()
	w.link.harmed(w, s)
	if s.apart() || w.troubled(s) || !s.reconciled {
		w.excuse(lostNodeInSplit, occasion{site: s})
	}
	w.excuse(lostFileUnverified, occasion{site: s})

	for _, m := range s.machines {
		if m.file != nil {
			m.file.unverifiable = true
		}
		if p := m.process; p != nil && p.warm && !p.verified {
			s.unverified = time.Now()
		}
	}
}

// mayWithhold tells whether a node has lately started from a warm file that depends on a lost one.
func (s *site) mayWithhold() bool { return time.Since(s.unverified) < withheldFor }

// noteClose looks at what a process takes with it. w.mu is held.
func (w *world) noteClose(p *process) {
	w.countCompressed(p)
	w.checkBounds(p)
	s := p.machine.site
	if p.trial {
		return
	}
	w.observe()
	if p.dir == "" || p.ending == endDrain { // full members have no room for its cold keys
		s.cold.spoilt = true
	}
	if s.coldHasClass && (p.ending == endTerm) { // the others' quotas grow by its share, for which they evict cold keys
		s.cold.spoilt = true
	}
	p.stray = p.stray || s.split || w.troubled(s) || s.irregular
	p.peers = slices.DeleteFunc(s.running(), func(q *process) bool { return !p.sees(q) })
	taker := func(q *process) bool { return p.sees(q) && q.met[p] }
	p.handedOver = (p.ending == endTerm || p.ending == endDrain) && slices.ContainsFunc(s.serving(), taker)
	w.noteLoneStop(p)
	w.noteStrangerStops(p)
	switch {
	case p.ending == endCrash:
		w.noteCrash(p)
	case p.ending == endDiscard, p.ending == endSuperseded:
		w.forfeit(p, lostUnsaved)
	case p.dir == "" && (!p.handedOver || p.stray):
		w.forfeit(p, lostUnsaved)
	case p.dir != "":
		w.values(s, func(k *key, v *change) {
			if holds(p, k, v) && !s.served(k, v, p) {
				v.replicated = (v.replicated || !v.filed) && w.leavesReplica(p, v)
				v.filed = true
			}
		})
		p.unverifiable = s.harmed
		p.withheld = s.mayWithhold()
		if p.unverifiable || p.withheld {
			w.excuse(lostFileUnverified, occasion{site: s})
		}
		if p.woke && len(p.peers) <= 1 {
			w.excuse(lostWokeAndStopped, occasion{site: s, node: p})
		}
	}
}

// forfeit excuses what only a process has, and what is on its way to another.
func (w *world) forfeit(p *process, why excuse) {
	s := p.machine.site
	w.excuse(why, occasion{site: s, node: p})
	w.harm(s)
	witness := func(q *process) bool { return q != p && q.sees(p) }
	if !slices.ContainsFunc(s.serving(), witness) {
		s.forget(p)
		w.link.noteUnwitnessedEnd(p)
	}
}

// forget follows the loss of a process that nobody has stayed to witness. If that was in a split, its
// former members cannot bring its changes to the other side.
func (s *site) forget(p *process) {
	for _, m := range s.machines {
		for _, q := range []*process{m.process, m.file} {
			if q != nil {
				delete(q.known, p)
				q.forgotten = q.forgotten || !s.reconciled && q.hasLeftFor(p)
			}
		}
	}
}

// hasLeftFor tells whether p has been handing its slots over, with q among its members.
func (p *process) hasLeftFor(q *process) bool {
	leaves := p.ending == endTerm || p.ending == endDrain
	return q != p && leaves && p.met[q]
}

// noteEnd follows the end of a process; err is what it said of its warm file. w.mu is held.
func (w *world) noteEnd(p *process, err error) {
	s := p.machine.site
	switch {
	case p.dir == "" || p.ending == endCrash || p.ending == endDiscard || p.ending == endSuperseded:
	case err == nil:
		p.machine.file = p
	case !p.diskFull:
		w.report("untrue", "%s ends with %v", p, err)
	case !p.trial:
		w.forfeit(p, lostUnsaved)
	}
	unreached := func(q *process) bool { return w.faults.severed(p.machine, q.machine) && !w.bridged(p, q) }
	if p.ending == endSave && w.replicas > 0 && slices.ContainsFunc(s.running(), unreached) {
		w.noteExit(p)
	}
	// Nodes that have never met p have not learned of the link from it, and the twin cannot find them.
	heir := func(q *process) bool { return q.met[p] }
	if !p.trial && w.link.known(p) && !w.link.findable(s) && !slices.ContainsFunc(s.running(), heir) {
		w.link.outage[s.index] = true
	}
	// One that was starting during this stop, and came too late for it, has found all others down.
	goesOn := func(q *process) bool { return q.met[p] || q.started && (p.told.IsZero() || q.born.Before(p.told)) }
	if !p.trial && !slices.ContainsFunc(s.running(), goesOn) {
		w.noteOutage(s, p)
		s.irregular = s.irregular || len(s.running()) > 0 && len(s.lastGroup) > 0
	}
}

// noteStart follows the start of a process, which inherits from its warm file. w.mu is held.
func (w *world) noteStart(p *process) {
	s, before := p.machine.site, p.machine.file
	p.latestClock = p.clock
	p.known, p.met = map[*process]time.Time{}, map[*process]bool{}
	if p.trial {
		return
	}
	if len(s.running()) == 0 {
		s.irregular = len(s.lastGroup) > 0
	}
	s.disturbed = time.Now()
	s.starts++
	w.noteMove(p)
	if s.apart() && s.starts >= holdersKept {
		w.excuse(lostManyHolders, occasion{site: s})
	}
	if p.machine.last != nil && p.memory < p.machine.last.memory {
		s.cold.spoilt = true
	}
	if before != nil && before.trial {
		w.link.harmed(w, s)
	}
	if copied := p.machine.copied; copied != nil {
		p.machine.copied = nil
		w.inheritClock(p, copied)
	}
	if before == nil || before.trial {
		return
	}
	p.stray, p.warm = before.stray, true
	for q, until := range before.known {
		p.known[q] = until
	}
	p.known[before] = before.ended
	if before.withheld || before.unverifiable {
		s.unverified = time.Now()
	}
	if before.withheld {
		w.excuse(lostWithheld, occasion{site: s})
	}
	if w.inheritClock(p, before) {
		if s.apart() && p.clock > before.wallAhead() {
			w.backdate(p)
		}
	}
}

// inheritClock follows a start with the warm file of before, and tells whether the wall clock gives its stop a wrong length.
func (w *world) inheritClock(p, before *process) (wrong bool) {
	p.latestClock = max(p.clock, before.latestClock)
	wrong = before.wallAhead() != p.clock || p.clock < p.latestClock
	if wrong {
		w.noteClockChange(p.machine.site)
	}
	return wrong
}

// noteClockChange follows a restart for which the wall clock gives a wrong length.
func (w *world) noteClockChange(s *site) {
	for _, k := range w.keys {
		for _, c := range k.changes {
			c.untimed = c.untimed || c.site() == s || len(w.link.added) > 0
		}
	}
	w.excuse(lostClockChanged, occasion{site: s})
}

func (w *world) noteBurst(entry *process, changes int) {
	s := entry.machine.site
	if !entry.trial && changes > listLeast {
		s.burst = time.Now()
		s.burstChanges += changes
		w.link.harmed(w, s)
		if s.mayWithhold() {
			w.excuse(lostWithheld, occasion{site: s})
		}
		w.observe()
		w.noteOverflow(entry)
	}
}

// watchLists excuses what is lost when changes cannot be listed for an absent node any more.
func (w *world) watchLists(s *site, passed time.Duration) {
	full := !s.burst.IsZero() && time.Since(s.burst) < time.Hour+staleFor
	fadesAfterCrash := !w.keep && (time.Since(s.lastHarm) < fadingLasts)
	if fadesAfterCrash && full && (s.burstChanges >= listFull) { // fading spares no write while the list is full
		w.excuse(lostUnsparedAfterCrash, occasion{site: s})
	}
	if s.apart() && !w.keep {
		w.noteRenewedCopies(s)
	}
	if !s.partlyHealed.IsZero() && time.Since(s.partlyHealed) > copiesStay {
		w.excuse(lostStandInCutOff, occasion{site: s})
	}
	for _, m := range s.machines {
		if m.file == nil || m.file.trial {
			continue
		}
		if len(s.running()) > 0 || m.file.missed > 0 {
			m.file.missed += passed
		}
		if m.file.stray && m.file.missed > copiesStay {
			w.excuse(lostStandInStopped, occasion{site: s, node: m.file})
		}
	}
}

// owed returns the value that a key must have at a site now, or nil and why it need not.
func (w *world) owed(k *key, s *site) (v *change, why excuse) {
	v = k.latest(s)
	switch {
	case v == nil:
		return nil, noExcuse
	case v.excuse != noExcuse:
		return nil, v.excuse
	case time.Until(w.earliestDeadline(k, v)) < time.Second:
		return nil, lostExpired
	case !v.fades.IsZero() && time.Now().After(v.fades):
		return nil, lostCopyFaded
	case v.filed && !v.replicated && s.awaitsFiles():
		return nil, lostUncopied
	}
	return v, noExcuse
}

// noteStopOrder notes whether all replicas are due in their places when a process is told to stop. From then on its
// site is not at rest. w.mu is held.
func (w *world) noteStopOrder(p *process) {
	s := p.machine.site
	complete := w.atRest(s) && s.synced.After(maxTime(s.moved, s.lastHarm))
	hasRoom := (s.filled == 0) || w.classes

	p.replicated = p.replicated || (complete && hasRoom && (w.holders(s) > 0))
}

// leavesReplica tells whether a value that goes into the warm file of a process is due at a replica that runs on.
// Any other node that has ended since the order to stop, or is about to, may be that replica. w.mu is held.
func (w *world) leavesReplica(p *process, v *change) bool {
	s := p.machine.site
	goesToo := func(m *machine) bool {
		ends := (m.process != nil) && (m.process != p) && (m.process.ending != "")
		hasEnded := (m.last != nil) && !m.last.ended.Before(p.told)

		return ends || hasEnded
	}

	return p.replicated && v.copiedBy().Before(p.told) && w.inOnePiece(s) && !slices.ContainsFunc(s.machines, goesToo)
}

// awaitsFiles tells whether a stopped machine has a warm file.
func (s *site) awaitsFiles() bool {
	return slices.ContainsFunc(s.machines, func(m *machine) bool { return m.file != nil && !m.file.trial })
}

// checkAbsence judges a command that has acted on the absence of a key. Unlike a read, it must
// not miss one even while slots move. w.mu is held.
func (w *world) checkAbsence(k *key, c *call, consequence string) {
	s := c.by.machine.site
	v, _ := w.owed(k, s)
	if v == nil || v.filed || c.by.trial || s.filled > 0 || s.apart() || w.troubled(s) || !s.reconciled || !v.fades.IsZero() {
		return
	}
	w.reportKey(k, "lost", "%s on %s: %s got its value at %s on %s", consequence, c.by, k, w.stamp(v.from), v.by)
}
