package simulator

import "slices"

// The ends of a process after which the manual allows old values, although there is no split any more.

// noteSave follows the order to save. A lag alone is no excuse: the node waits for its copies. But it
// gives up on the backlog of a job. w.mu is held.
func (p *process) noteSave() { p.savedBehind = p.lags() && !p.lastJob.IsZero() }

// isUnsent tells whether a change may have waited behind a job when its node saved, and that node is not back yet.
func (c *change) isUnsent() bool {
	if !c.by.savedBehind || c.to.Before(c.by.lastJob) {
		return false
	}

	next := c.by.machine.process
	s := c.site()

	return (next == nil) || (next == c.by) || !s.settled || s.since.Before(next.born)
}

// isUnsentAndRenewed is for the time after that. A node that had only just got its slots cannot tell what their copies
// have missed, so one that a client has renewed stays.
func (c *change) isUnsentAndRenewed(k *key) bool {
	p := c.by
	if !p.savedBehind || c.to.Before(p.lastJob) || (p.lastJob.Sub(p.born) > calmAfter) {
		return false
	}

	return slices.ContainsFunc(k.renewals, func(r *change) bool { return (r.by != p) && r.to.After(p.told) })
}

// noteLossAtMeeting marks the changes that a process takes with it when the network is back, but the sides of a split have
// not merged yet. The other side's entries then pass for their successors. w.mu is held.
func (w *world) noteLossAtMeeting(p *process) {
	s := p.machine.site
	if s.split || s.reconciled || (len(s.splits) == 0) {
		return
	}

	began := s.splits[len(s.splits)-1].from
	for _, k := range w.keys {
		for _, c := range k.changes {
			apart := (c.site() == s) && !c.to.Before(began) && s.wasApart(c.from, c.to)
			if apart && p.knows(c) && p.node.Serving(k.slot) {
				c.lostAtMeeting = true
			}
		}
	}
}

// noteLoneStop is for a process without a directory that is alone when it is told to stop. It hands nothing
// over, even if its cluster finds it in that moment. w.mu is held.
func (w *world) noteLoneStop(p *process) {
	if (p.dir != "") || !p.toldAlone {
		return
	}

	for _, k := range w.keys {
		for _, c := range k.changes {
			c.lostAtMeeting = c.lostAtMeeting || (c.by == p)
		}
	}
}
