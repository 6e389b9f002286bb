package simulator

import (
	"slices"
	"time"
)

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
	if v.ttl > 0 && read.from.After(v.to.Add(v.ttl+time.Millisecond)) {
		if !v.untimed {
			w.reportKey(k, "old", "%s returns %s, which has expired at %s", read.by, k, w.stamp(v.to.Add(v.ttl)))
		}
		w.result.Counts["excused, old: the wall clock was changed while the node was stopped"]++
	}
	for _, c := range k.changes {
		if !c.sure || c.by.trial || !c.from.After(v.to) || c.to.After(read.from) {
			continue
		}
		why := w.excuseAge(c, read)
		if why == "" && v.by.trial && read.by.machine.site.wasApart(read.from.Add(-staleFor), read.from) {
			why = "from a tried machine that has served without its cluster, within ten minutes of that split"
		}
		if why == "" && !c.backdated.IsZero() && v.by != c.by && !v.to.Before(c.backdated) {
			why = "changed on both sides of a split, in which a node has restarted with its clock set ahead"
		}
		if why == "" {
			w.reportKey(k, "old", "%s returns the value that %s got at %s on %s, in spite of the %s at %s on %s",
				read.by, k, w.stamp(v.from), v.by, c.what, w.stamp(c.from), c.by)
			return
		}
		w.result.Counts["excused, old: "+why]++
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

// excuseAge returns the exception of docs/concepts/guarantees.md by which a read may show a value from before c.
func (w *world) excuseAge(c *change, read *call) string {
	s := read.by.machine.site
	if c.site() != s {
		return w.excuseTwin(c, read)
	}
	until := c.to
	if w.replicas > 0 { // a split that begins at once keeps it from the copies
		until = until.Add(copiesLag)
	}
	if s.wasApart(c.from, until) {
		switch {
		case !read.by.knows(c):
			return "the sides of a split have not met"
		case s.wasApart(read.from.Add(-staleFor), read.from):
			return "within ten minutes of a split"
		}
	}
	recent := func(crash time.Time) bool { return crash.After(c.from) && read.from.Sub(crash) < staleFor+detection }
	if slices.ContainsFunc(s.crashes, recent) {
		return "within ten minutes of a crash"
	}
	if slices.ContainsFunc(s.unflushed, recent) {
		return "within ten minutes of a save that could not reach its copies"
	}
	return w.excuseReturn(c)
}
