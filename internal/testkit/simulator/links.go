package simulator

import (
	"slices"
	"strings"
	"time"
)

const (
	// dropWithin is how long a change takes at most to reach the twin over a link that is up.
	dropWithin = 30 * time.Second
	// redialWithin is how long the twin may take to find a node that has started.
	redialWithin = time.Second
	// untoldFor is how long before its crash a node may have made changes that the twin never hears of.
	untoldFor = 6 * time.Second
)

// linkHistory is what the checker knows of the link between the two sites. world.mu guards it.
type linkHistory struct {
	added  []period  // while both sites had it
	up     time.Time // since when nothing stands in its way; zero: something does
	cut    time.Time // since when every pair of nodes is cut; zero: not so
	outage [2]bool   // a site has been down since the link was last up
	// given are the hosts of each site that the operator has named to its twin, and met its processes
	// when the link was last up.
	given [2][]string
	met   [2][]*process
}

// findable tells whether a site can have the link again after it was down: one of its nodes has the link
// in its directory, or is at an address that the twin knows.
func (l *linkHistory) findable(s *site) bool { return slices.ContainsFunc(s.running(), l.known) }

// known is findable for one process.
func (l *linkHistory) known(p *process) bool {
	i := p.machine.site.index
	same := func(q *process) bool { return q.host == p.host || q.dir != "" && q.dir == p.dir }
	return slices.Contains(l.given[i], p.host) || slices.ContainsFunc(l.met[i], same)
}

// noteUnwitnessedEnd follows the loss of the last node of a site. If neither it nor any member that it has
// had was known to the twin and within its reach, or had a directory, nobody has a record of their changes.
func (l *linkHistory) noteUnwitnessedEnd(p *process) {
	group := []*process{p}
	for q, met := range p.met {
		if met {
			group = append(group, q)
		}
	}
	recorded := func(q *process) bool { return q.dir != "" || (l.known(q) && q.inReach) }
	if !l.outage[p.machine.site.index] || slices.ContainsFunc(group, recorded) {
		return
	}
	for _, q := range group {
		q.unreached = true
	}
}

func (l *linkHistory) on() bool { return len(l.added) > 0 && l.added[len(l.added)-1].to.IsZero() }

func (l *linkHistory) wasOn(at time.Time) bool {
	return slices.ContainsFunc(l.added, func(p period) bool { return p.from.Before(at) && (p.to.IsZero() || p.to.After(at)) })
}

func (l *linkHistory) end() {
	if l.on() {
		l.added[len(l.added)-1].to = time.Now()
	}
}

// changeLink gives the same order on both sites. It does nothing unless both are calm.
func (w *world) changeLink(a Act) bool {
	calm := func() bool { return w.calm(w.sites[0]) && w.calm(w.sites[1]) }
	if !w.await(2*calmAfter, calm) {
		return false
	}
	what := strings.ToUpper(a.Words[0])
	done := true
	for i, s := range w.sites {
		twin := w.sites[1-i]
		words := []string{"LINK", what, twin.name}
		if what == "ADD" {
			words = append(words, "none")
			w.mu.Lock()
			w.link.given[twin.index], w.link.met[twin.index] = nil, twin.running()
			for _, p := range twin.running() {
				words = append(words, p.addr())
				w.link.given[twin.index] = append(w.link.given[twin.index], p.host)
			}
			w.mu.Unlock()
		}
		done = w.ask(s.running()[0], append([]string{"RING"}, words...)...).ok() && done
	}
	pass(3 * time.Second) // until every member has heard of it
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case what == "REMOVE":
		w.link.end()
	case what == "ADD" && done && !w.link.on():
		for _, s := range w.sites {
			w.link.harmed(w, s)
		}
		w.link.added = append(w.link.added, period{from: time.Now()})
	}
	return done
}

func (l *linkHistory) observe(w *world) {
	east, west := w.sites[0], w.sites[1]
	cuts, pairs := 0, 0
	for _, p := range east.running() {
		for _, q := range west.running() {
			pairs++
			if w.faults.severed(p.machine, q.machine) {
				cuts++
				continue
			}
			p.inReach = p.inReach || time.Since(p.born) >= redialWithin
			q.inReach = q.inReach || time.Since(q.born) >= redialWithin
		}
	}
	// Nobody may be left who knows of the link, or where the other side is.
	if l.outage[0] && l.outage[1] {
		l.end()
	}
	found := (!l.outage[0] || l.findable(east)) && (!l.outage[1] || l.findable(west))
	l.up = since(l.up, l.on() && found && cuts == 0 && w.calm(east) && w.calm(west))
	if !l.up.IsZero() {
		l.met = [2][]*process{east.running(), west.running()}
	}
	l.cut = since(l.cut, l.on() && cuts > 0 && cuts == pairs && w.calm(east) && w.calm(west))
	if !l.up.IsZero() && time.Since(l.up) > meetWithin || !l.on() {
		l.outage = [2]bool{}
	}
}

// since keeps the time from which a condition has been true.
func since(from time.Time, is bool) time.Time {
	switch {
	case !is:
		return time.Time{}
	case from.IsZero():
		return time.Now()
	}
	return from
}

// harmed follows whatever may leave a site unable to tell its changes: the twin's entries age.
func (l *linkHistory) harmed(w *world, s *site) {
	if len(l.added) > 0 {
		twin := w.sites[1-s.index]
		twin.aged = true
		w.excuse(lostTwinAged, occasion{site: twin})
	}
}

// flushed follows a flush at a site: the twin's entries of that database age.
func (l *linkHistory) flushed(w *world, s *site, f *sweep) {
	if f.db == allDatabases {
		l.harmed(w, s)
	} else if len(l.added) > 0 {
		twin := w.sites[1-s.index]
		twin.aged = true
		w.excuse(lostTwinFlushed, occasion{site: twin, db: f.db})
	}
}

// untold returns why the twin may never hear of a change; noExcuse if it must.
func (w *world) untold(c *change) excuse {
	s := c.site()
	switch {
	case !w.link.wasOn(c.from) || !w.link.on() || w.link.added[len(w.link.added)-1].from.After(c.from):
		return oldNoLink
	case slices.ContainsFunc(s.crashes, func(crash time.Time) bool { return crash.After(c.from) && crash.Sub(c.to) < untoldFor }):
		return oldUntoldCrash
	case c.by.unreached:
		return oldUnreached
	case s.wasApart(c.from, c.to) && !slices.ContainsFunc(s.running(), func(p *process) bool { return p.knows(c) && !s.apart() }):
		return oldUntoldSplit
	}
	return noExcuse
}

// excuseTwin is excuseAge for a change that was made at the other site.
func (w *world) excuseTwin(c *change, read *call) excuse {
	if why := w.untold(c); why != noExcuse {
		return why
	}
	up, here := w.link.up, read.by.machine.site
	switch {
	case up.IsZero():
		return oldLinkDown
	case here.wasApart(c.from, read.from), slices.ContainsFunc(here.crashes, c.from.Before):
		return oldTwinFault
	case maxTime(up, c.to).Before(oldLinkBehind.reach(read)):
		return noExcuse
	case (c.what == "DEL" || c.what == "DELPREFIX") && c.from.Sub(up) > meetWithin && read.from.Sub(c.to) > dropWithin:
		return noExcuse
	}
	return oldLinkBehind
}

// excuseReturn is excuseAge for a value that the twin may have kept and given back.
func (w *world) excuseReturn(c *change) excuse {
	if len(w.link.added) == 0 {
		return noExcuse
	}
	if twin := w.sites[1-c.site().index]; twin.wasApart(c.from, time.Now()) || slices.ContainsFunc(twin.crashes, c.from.Before) {
		return oldTwinFault
	}
	return w.untold(c)
}
