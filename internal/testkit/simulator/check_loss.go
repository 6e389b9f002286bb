package simulator

import (
	"slices"
	"time"
)

// Check 2, nothing lost without a cause. Whatever can cost keys excuses, when it happens, exactly
// the values that docs/concepts/guarantees.md lets it take. All others must be there at the next audit.

const (
	// listedFor is how long changes are listed for a node that vanished, and listedLeftFor
	// for one that left gracefully, each less a margin for the start.
	listedFor     = 58 * time.Minute
	listedLeftFor = 9 * time.Minute
	// copiesStay is how long copies that replace a crashed owner are kept at least.
	copiesStay = 4*time.Minute + 50*time.Second
	// harmsFor is how long the members must stay the same until a lost one concerns no new warm file.
	harmsFor = 11 * time.Second
	// holdersKept is how many of the processes that have held a slot are remembered.
	holdersKept = 8
	// listLeast is the least number of changes that a list holds.
	listLeast = 100_000
)

// values calls fn for each value that a site has to have. w.mu is held.
func (w *world) values(s *site, fn func(k *key, v *change)) {
	for _, k := range w.keys {
		if v := k.latest(s); v != nil && v.excuse == "" {
			fn(k, v)
		}
	}
}

// excuse lets the values of a site go that match; a nil match takes all.
func (w *world) excuse(s *site, why string, match func(k *key, v *change) bool) {
	s.cold.spoilt = true
	w.values(s, func(k *key, v *change) {
		if match == nil || match(k, v) {
			v.excuse = why
		}
	})
}

// served tells whether a process other than one has a value and serves its slot.
func (s *site) served(k *key, v *change, except *process) bool {
	return slices.ContainsFunc(s.running(), func(p *process) bool {
		return p != except && !p.closing && p.node.Serving(k.slot) && holds(p, k, v)
	})
}

func onlyFiled(_ *key, v *change) bool { return v.filed }

// harm follows the loss of what a process knew. The warm files of others cannot be verified
// any more, and in a split the other side's entries fade.
func (w *world) harm(s *site, why string) {
	s.harmed, s.everHarmed = true, true
	w.link.harmed(w, s, why)
	if s.apart() || w.troubled(s) || !s.reconciled {
		w.excuse(s, why+" in a split", nil)
	}
	w.excuse(s, "a warm file cannot be verified: "+why, onlyFiled)
}

// withholdsAfterHarm tells whether status shows withheld slots that may stay so.
func (s *site) withholdsAfterHarm() bool {
	return s.everHarmed && slices.ContainsFunc(s.running(), func(p *process) bool { return p.node.Barrier().Counts().Withheld > 0 })
}

// noteClose looks at what a process takes with it. w.mu is held.
func (w *world) noteClose(p *process) {
	w.countRules(p)
	w.checkBounds(p)
	s := p.machine.site
	if p.trial {
		return
	}
	w.observe()
	if p.dir == "" || p.ending == endDrain { // full members have no room for its cold keys
		s.cold.spoilt = true
	}
	p.stray = p.stray || s.split || w.troubled(s) || s.irregular
	p.peers = slices.DeleteFunc(s.running(), func(q *process) bool { return !p.sees(q) })
	taker := func(q *process) bool { return p.sees(q) && q.met[p] }
	p.handedOver = (p.ending == endTerm || p.ending == endDrain) && slices.ContainsFunc(s.serving(), taker)
	switch {
	case p.ending == endCrash:
		w.noteCrash(p)
	case p.ending == endDiscard, p.ending == endSuperseded:
		w.forfeit(p, p.ending)
	case p.dir == "" && (!p.handedOver || p.stray):
		w.forfeit(p, "a stop with neither a directory nor a member to take the keys")
	case p.dir != "":
		w.values(s, func(k *key, v *change) {
			if holds(p, k, v) && !s.served(k, v, p) {
				v.filed = true
			}
		})
		if s.harmed {
			w.excuse(s, "a warm file cannot be verified: a member was lost just before", onlyFiled)
		}
		if p.woke && len(p.peers) <= 1 && p.node.Barrier().Counts().Fading > 0 {
			w.excuse(s, "faded: a frozen node has stopped before its peers were back", func(k *key, v *change) bool { return holds(p, k, v) })
		}
		p.withheld = s.withholdsAfterHarm()
		if p.withheld {
			w.excuse(s, "saved while a fault still had slots withheld", onlyFiled)
		}
	}
}

// forfeit excuses what only a process has, and what is on its way to another.
func (w *world) forfeit(p *process, why string) {
	s := p.machine.site
	w.excuse(s, why, func(k *key, v *change) bool { return !s.served(k, v, p) })
	w.harm(s, why)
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

func (w *world) noteCrash(p *process) {
	s := p.machine.site
	s.crashes = append(s.crashes, time.Now())
	copied := w.replicas > 0 && s.filled == 0 && w.calm(s) && len(s.running()) > 1
	if !copied {
		w.forfeit(p, endCrash)
		return
	}
	w.excuse(s, "written just before a crash", func(_ *key, v *change) bool { return time.Since(v.from) < time.Second })
	w.values(s, func(k *key, v *change) {
		if !s.served(k, v, p) && v.fades.IsZero() {
			v.fades = time.Now().Add(copiesStay)
		}
	})
	w.harm(s, endCrash)
}

// noteClone precedes the start of a process with the ID of p. Copies take the place of p as after a crash.
func (w *world) noteClone(p *process) {
	if p == nil || w.replicas == 0 {
		return
	}
	w.values(p.machine.site, func(k *key, v *change) {
		if p.node.Serving(k.slot) && v.fades.IsZero() {
			v.fades = time.Now().Add(copiesStay)
		}
	})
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
		w.forfeit(p, "a stop said that it could not save")
	}
	unreached := func(q *process) bool { return w.faults.severed(p.machine, q.machine) && !w.bridged(p, q) }
	if p.ending == endSave && w.replicas > 0 && slices.ContainsFunc(s.running(), unreached) {
		s.unflushed = append(s.unflushed, time.Now())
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
	if s.apart() && s.starts >= holdersKept {
		w.excuse(s, "faded: too many processes have held a slot in one split", nil)
	}
	if p.machine.last != nil && p.memory < p.machine.last.memory {
		s.cold.spoilt = true
	}
	if before != nil && before.trial {
		w.link.harmed(w, s, "changes of a tried machine without the link")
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
	if before.withheld {
		w.excuse(s, "slots that a fault had left withheld have returned", nil)
	}
	if w.inheritClock(p, before) {
		if p.clock-before.clock+before.missed > listedFor {
			w.excuse(s, "a wall clock far ahead let the list of changes in a warm file expire", onlyFiled)
		}
		if s.apart() && p.clock > before.clock {
			s.skipped += p.clock - before.clock
			w.backdate(p)
		}
	}
}

// inheritClock follows a start with the warm file of before, and tells whether the wall clock gives its stop a wrong length.
func (w *world) inheritClock(p, before *process) (wrong bool) {
	p.latestClock = max(p.clock, before.latestClock)
	wrong = before.clock != p.clock || p.clock < p.latestClock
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
	w.excuse(s, "the wall clock was changed while the node was stopped", func(_ *key, v *change) bool { return v.ttl > 0 })
}

func (w *world) noteBurst(entry *process, changes int) {
	s := entry.machine.site
	if !entry.trial && changes > listLeast {
		s.burst = time.Now()
		w.link.harmed(w, s, "a burst of changes")
		if s.withholdsAfterHarm() {
			w.excuse(s, "the list of changes overflowed while a fault had slots withheld", nil)
		}
		w.observe()
	}
}

// watchLists excuses what is lost when changes cannot be listed for an absent node any more.
func (w *world) watchLists(s *site, passed time.Duration) {
	full := !s.burst.IsZero() && time.Since(s.burst) < time.Hour+staleFor
	if s.apart() && (full || time.Since(s.splits[len(s.splits)-1].from)+s.skipped > listedFor) {
		w.excuse(s, "the list of changes was full or had expired in a split", nil)
	}
	if full && (s.everHarmed || len(s.splits) > 0) {
		w.noteUnsparedWrites(s)
	}
	if !s.partlyHealed.IsZero() && time.Since(s.partlyHealed) > copiesStay {
		w.excuse(s, "faded: a node that stood in during a split is still cut off", nil)
	}
	for _, m := range s.machines {
		if m.file == nil || m.file.trial {
			continue
		}
		if len(s.running()) > 0 || m.file.missed > 0 {
			m.file.missed += passed
		}
		if full || m.file.missed > listedFor || m.file.handedOver && m.file.missed > listedLeftFor {
			w.excuse(s, "the list of changes was full or had expired for a warm file", onlyFiled)
		}
		if m.file.stray && m.file.missed > copiesStay {
			older := func(_ *key, v *change) bool { return !v.filed && v.from.Before(m.file.ended) }
			w.excuse(s, "faded: a node that stood in during a split has stopped and stays away", older)
		}
	}
}

// noteUnsparedWrites is for a site that has had a crash or a split. Its fading spares no write while the list is full.
func (w *world) noteUnsparedWrites(s *site) {
	for _, p := range s.running() {
		if keys, most, _ := p.node.Engine().Listed(); keys < most || p.node.Barrier().Counts().Fading == 0 {
			continue
		}
		w.excuse(s, "faded after a crash or a split, while the list of changes was full", func(k *key, _ *change) bool {
			h := p.node.Barrier().History(k.slot)
			_, fades := h.Fade()
			return fades
		})
	}
}

const whileFilesAreAway = "in a warm file, while a node is stopped"

// owed returns the value that a key must have at a site now, or nil and why it need not.
func (w *world) owed(k *key, s *site) (v *change, excuse string) {
	v = k.latest(s)
	switch {
	case v == nil:
		return nil, ""
	case v.excuse != "":
		return nil, v.excuse
	case v.ttl > 0 && time.Since(v.from) > v.ttl-time.Second:
		return nil, "expired"
	case !v.fades.IsZero() && time.Now().After(v.fades):
		return nil, "a copy that replaced a crashed owner has faded"
	case v.filed && s.awaitsFiles():
		return nil, whileFilesAreAway
	}
	return v, ""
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
