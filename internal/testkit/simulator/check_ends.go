package simulator

// The ends of a process after which the manual allows old values, although there is no split any more.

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
