package simulator

import (
	"slices"
	"time"
)

// What the sides of a split do to each other's values. A key that both have changed may be gone, and one that only
// one side has changed must be there.

// clearlyLater is how long after the other side's last change a plain SET must come in order to stay.
const clearlyLater = 2 * time.Second

// side is the machines that a process has among its members and can reach, with its own.
type side []*machine

// sideOf returns the present side of a process. w.mu is held.
func (w *world) sideOf(p *process) (reached side) {
	for _, q := range p.machine.site.running() {
		connected := !w.faults.severed(p.machine, q.machine) || w.bridged(p, q)
		if (q == p) || (connected && !q.frozen() && p.sees(q) && q.sees(p)) {
			reached = append(reached, q.machine)
		}
	}

	return reached
}

func (s side) has(p *process) bool { return slices.Contains(s, p.machine) }

// hasHeard is knows, except for a change that was still on its way to the replicas when the site was last calm.
// A warm file has all changes of the process that wrote it.
func (p *process) hasHeard(c *change) bool {
	until := p.known[c.by]

	return p.knows(c) && ((c.by == p) || until.After(c.copiedBy()) || until.Equal(c.by.ended))
}

// noteRival finds the last change of a key that another side may have made without the knowledge of c's node.
// Whether there was a split is only known later, when the members have noticed it.
func (k *key) noteRival(c *change) {
	consider := func(e *change) {
		sameSide := e.side.has(c.by) && c.side.has(e.by)
		counts := !e.refused && !e.by.trial && !sameSide && !c.by.hasHeard(e)
		if counts && ((c.rival == nil) || e.to.After(c.rival.to)) {
			c.rival = e
		}
	}

	for _, e := range slices.Concat(k.changes, k.flushes) {
		consider(e)
	}
	for _, r := range k.renewals {
		if r.shortens {
			consider(r)
		}
	}
}

// hasRival tells whether a change was made in a split in which the other side had changed the key too.
func (c *change) hasRival() bool {
	s := c.site()

	return (c.rival != nil) && s.wasApart(c.from, c.to) && s.wasApart(c.rival.from, c.rival.copiedBy())
}

// isDisputed tells whether both sides of a split have changed a key, so that its last value v may be gone.
func (k *key) isDisputed(v *change) bool {
	if v.hasRival() && !(v.plain && (v.from.Sub(v.rival.to) >= clearlyLater)) {
		return true
	}

	return slices.ContainsFunc(k.renewals, func(r *change) bool { return r.shortens && r.to.After(v.from) && r.hasRival() })
}

// noteStrangers is for a cluster and a late machine that have never met. The cluster lists no keys for a node that it has not
// heard of. So its change of a slot costs the stranger's values there. Of a key that both have changed, only a later
// plain SET of the stranger is sure to stay. w.mu is held.
func (w *world) noteStrangers(k *key, c *change) {
	isLate := func(e *change) bool { return e.by.startedLate }
	isStranger := func(e *change) bool {
		return (e.site() == c.site()) && (isLate(e) != isLate(c)) && !w.kin.met.same(e.by, c.by)
	}
	isRecent := func(e *change) bool { return isStranger(e) && (c.from.Sub(e.to) < clearlyLater) }

	if !(isLate(c) && c.plain) && slices.ContainsFunc(k.changes, isStranger) {
		c.excuse = lostOnTrial
	}
	for _, other := range w.keys {
		if other.slot != k.slot {
			continue
		}

		if isLate(c) && slices.ContainsFunc(slices.Concat(other.changes, other.renewals), isRecent) {
			c.excuse = lostOnTrial
		}
		if v := other.lastWritten(c.site()); !isLate(c) && (v != nil) && isStranger(v) {
			v.excuse = lostOnTrial
		}
	}
}

// noteStrangerStops follows the end of a new node that has not met its cluster. Its file waits for those of the others
// that it ran with, and goes where it would hide entries that are being served. w.mu is held.
func (w *world) noteStrangerStops(p *process) {
	if !w.isNewcomer(p) || (len(p.peers) <= 1) {
		return
	}

	w.values(p.machine.site, func(_ *key, v *change) {
		if w.kin.met.same(v.by, p) {
			v.excuse = lostOnTrial
		}
	})
}

// noteOverflow follows a bulk job that may fill the log of changes while some node is away. The log then evicts the
// records of keys without a class, and a copy that has missed them loses those keys. So a value may go unless the side
// of the job has it, with its TTL. If two sides have had a job, one's values go and the other's fade. w.mu is held.
func (w *world) noteOverflow(entry *process) {
	s := entry.machine.site
	if w.classes || !(s.apart() || w.troubled(s) || s.awaitsFiles()) {
		return
	}

	here := w.sideOf(entry)
	both := w.isBehindOverflow(entry)
	s.overflows = append(s.overflows, here)
	s.cold.spoilt = true

	w.values(s, func(k *key, v *change) {
		has := func(m *machine) bool { return !m.process.closing && holds(m.process, k, v) }
		unheard := func(r *change) bool { return !here.has(r.by) && !entry.hasHeard(r) }
		if both || !slices.ContainsFunc(here, has) || slices.ContainsFunc(k.renewalsOf(v), unheard) {
			v.excuse = lostEvicted
		}
	})

	if both {
		for _, k := range w.keys {
			k.doubt(s, time.Now())
		}
	}
}

// isBehindOverflow tells whether a process is apart from a side that has had such a job. w.mu is held.
func (w *world) isBehindOverflow(p *process) bool {
	s := p.machine.site
	lacks := func(overflowed side) bool { return !overflowed.has(p) }

	return slices.ContainsFunc(s.overflows, lacks) && (s.apart() || w.troubled(s))
}
