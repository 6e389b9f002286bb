package simulator

import "time"

// Check 1, nothing old: no value is returned that was overwritten, deleted, flushed or has expired.

const (
	// staleFor is how long after a split or a crash a value may be old.
	staleFor = 10 * time.Minute
	// copiesLag is how long a change may take to reach the copies.
	copiesLag = 50 * time.Millisecond
	// detection is how long the members may take to replace one that has crashed.
	detection = 45 * time.Second
)

// checkAge judges a value that a node has returned. w.mu is held.
func (w *world) checkAge(k *key, value string, read *call) {
	if read.by.trial {
		return
	}
	w.result.Counts["checked: values"]++
	v := k.origin(value)
	if v == nil {
		w.reportKey(k, "old", "%s returns %q for %s, which nobody has written", read.by, value, k)
		return
	}
	if deadline := w.latestDeadline(k, v, read); read.from.After(deadline.Add(time.Millisecond)) {
		if !v.untimed {
			w.reportKey(k, "old", "%s returns %s, which has expired at %s", read.by, k, w.stamp(deadline))
		}
		w.result.Counts["excused, old: "+oldClockChanged.String()]++
	}
	w.checkReplaced(k, v, k.changes, read)
}

// checkReplaced looks for a change that should have kept a read from seeing what v has stored. w.mu is held.
func (w *world) checkReplaced(k *key, v *change, changes []*change, read *call) {
	for _, c := range changes {
		if !c.sure || c.by.trial || !c.from.After(v.to) || c.to.After(read.from) {
			continue
		}
		why := w.excuseAge(c, read)
		if why == noExcuse && v.by.trial && read.by.machine.site.wasApart(oldFromTrial.reach(read), read.from) {
			why = oldFromTrial
		}
		if why == noExcuse && !c.backdated.IsZero() && v.by != c.by && !v.to.Before(c.backdated) {
			why = oldBackdated
		}
		if why == noExcuse {
			w.reportKey(k, "old", "%s returns the value that %s got at %s on %s, in spite of the %s at %s on %s",
				read.by, k, w.stamp(v.from), v.by, c.what, w.stamp(c.from), c.by)
			return
		}
		w.result.Counts["excused, old: "+why.String()]++
		read.by.machine.site.oldSeen = read.from
	}
}

// backdate follows the start of a process whose clock is ahead of that of its warm file, in a split. w.mu is held.
func (w *world) backdate(p *process) {
	s := p.machine.site
	if !s.split {
		return
	}
	began := s.splits[len(s.splits)-1].from
	for _, k := range w.keys {
		for _, c := range k.changes {
			if !c.to.Before(began) && p.knows(c) {
				c.backdated = began
			}
		}
	}
}

// excuseAge returns the excuse by which a read may show a value from before c.
func (w *world) excuseAge(c *change, read *call) excuse {
	s := read.by.machine.site
	if c.site() != s {
		return w.excuseTwin(c, read)
	}
	until := c.to
	if w.replicas > 0 { // a split that begins at once keeps it from the copies
		until = c.copiedBy()
	}
	if s.wasApart(c.from, until) && !read.by.hasHeard(c) {
		return oldSidesApart
	}
	if why := w.excuseExit(c, read); why != noExcuse {
		return why
	}
	if c.lostAtMeeting {
		return oldLostAtMeeting
	}
	return w.excuseReturn(c)
}
