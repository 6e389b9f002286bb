package simulator

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/stats"
)

// What a crash may take and undo. The checker never looks whether a copy exists: it counts how many
// are due, from the time that has passed in peace, and from what operators are told: by WAIT, and by `cluster wait`.

const (
	// copiedWithin is how long a change may take to reach the copies of a site at rest.
	copiedWithin = time.Second
	// refusedFor is how long holders may take to begin their copies, for example while their Views differ.
	refusedFor = 11 * time.Second
	// copiesStay is how long copies that replace a crashed owner are kept at least, under fade.
	copiesStay = 4*time.Minute + 50*time.Second
	// fadingLasts is how long after a fault entries may still fade for it.
	fadingLasts = staleFor + meetWithin
	// atOnce is the time within which crashes count as one. Later, a takeover may have begun the copies anew.
	atOnce = 100 * time.Millisecond
)

// copying is what the checker knows of a site's copies.
type copying struct {
	moved  time.Time // the latest act that moves slots, other than a crash
	movers int       // such acts since the site was last calm, without the starts of nodes that have crashed since
	lagged time.Time // when a fault of the network last held copies up
	synced time.Time // changes before this have had the time to reach all copies
	exits  []exit

	syncedHolders int  // of each slot, when synced was set
	syncedAtMove  bool // all copies were in their places when the latest move began
}

// exit is the end of a process whose copies may lack its last changes.
type exit struct {
	at     time.Time
	node   *process
	synced time.Time // of its site, at that moment
	atRest bool      // only its own copies can bring old values back
}

// mayUndo tells whether a change may have been missing from the copies that took over.
func (e exit) mayUndo(c *change) bool {
	confirmed := !c.confirmed.IsZero() && !c.confirmed.After(e.at)
	if confirmed || c.from.After(e.at) || c.to.Before(e.synced) {
		return false
	}

	// A flush or a deletion by prefix is noted under the node at which it entered.
	return !e.atRest || c.by == e.node || !c.routed
}

// noteMove follows an act that moves slots. Their copies begin anew. w.mu is held.
func (w *world) noteMove(p *process) {
	if p.trial {
		return
	}

	s := p.machine.site
	s.syncedAtMove = s.synced.After(s.moved) && s.syncedHolders > 0 && time.Since(s.synced) < 2*copiedWithin
	s.moved = time.Now()
	s.movers++
	w.values(s, func(_ *key, v *change) { v.copies = 0 })
}

// inOnePiece tells whether the nodes of a site all reach each other, and have no split to get over.
func (w *world) inOnePiece(s *site) bool {
	return s.reconciled && !s.apart() && !w.troubled(s) && len(w.faults.cuts) == 0
}

// atRest tells whether a site has had the time to put all copies in their places.
func (w *world) atRest(s *site) bool {
	return w.calm(s) && w.inOnePiece(s) && time.Since(maxTime(s.moved, s.disturbed)) >= calmAfter
}

// observeCopies follows up to when the changes of a site must have been copied. w.mu is held.
func (w *world) observeCopies(s *site) {
	if len(w.faults.cuts) > 0 || slices.ContainsFunc(s.running(), (*process).lags) {
		s.lagged = time.Now()
	}
	if !w.atRest(s) {
		return
	}

	s.movers = 0
	if (time.Since(s.lagged) >= calmAfter) && !s.awaitsReplicas() {
		s.synced = time.Now().Add(-copiedWithin)
		s.syncedHolders = w.holders(s)
	}
}

// awaitsReplicas tells whether `cluster wait --replicated` would still wait at a site that has settled. The nodes' word
// counts only as long as copies may be refused. After that they are due, so that nodes which never copy are found.
func (s *site) awaitsReplicas() bool {
	if time.Since(s.since) >= refusedFor+calmAfter {
		return false
	}

	incomplete := func(t stats.Target) bool { return t.Complete < t.Slots }

	return slices.ContainsFunc(s.running(), func(p *process) bool {
		return slices.ContainsFunc(p.node.Introspect().Stats().Replication.Targets, incomplete)
	})
}

// holders is how many copies each slot of a site is to have.
func (w *world) holders(s *site) int { return min(w.replicas, len(s.running())-1) }

// noteWait follows a WAIT that a client has sent after its changes. w.mu is held.
func (w *world) noteWait(wait *call) {
	s := wait.by.machine.site

	// Fewer will not do: the first copy takes over even if only the second has a change.
	if wait.by.closing || wait.reply.Int < int64(max(w.holders(s), 1)) || !w.inOnePiece(s) {
		return
	}

	inPlace := s.settled && s.since.Before(wait.from) && s.since.After(s.moved)
	for _, k := range w.keys {
		if !wait.by.node.Serving(k.slot) {
			continue
		}

		for _, c := range slices.Concat(k.changes, k.renewals) {
			if c.by != wait.by || !c.sure || !c.routed || !c.confirmed.IsZero() {
				continue
			}

			w.result.Counts["checked: changes that WAIT confirmed"]++
			c.confirmed = wait.to
			if inPlace {
				c.copies = w.holders(s)
			}
		}
	}
}

// countCopies sets how many copies of each value are due as p crashes. It comes before p is marked as
// ending, since from then on its site is not calm. w.mu is held.
func (w *world) countCopies(p *process) {
	s := p.machine.site
	// Only under keep does a full node have room for copies.
	possible := w.holders(s) > 0 && w.inOnePiece(s)
	complete := w.atRest(s) && s.synced.After(maxTime(s.moved, s.lastHarm))
	// The nodes that refill p have to keep what they give until it has other copies.
	refilling := s.movers == 1 && s.moved.Equal(p.born) && !p.warm && !s.lastHarm.After(p.born)
	// With room, a join ends no copies before others are complete, whoever crashes in it.
	joined := func(q *process) bool { return s.moved.Equal(q.born) && !q.warm }
	inJoin := s.movers == 1 && s.filled == 0 && s.syncedAtMove && !s.lastHarm.After(s.synced) && slices.ContainsFunc(s.running(), joined)

	w.values(s, func(_ *key, v *change) {
		switch {
		case !possible:
			v.copies = 0
		case complete && v.to.Before(s.synced):
			v.copies = w.holders(s)
		case refilling && (v.by != p || !v.confirmed.IsZero()), inJoin && v.to.Before(s.synced):
			v.copies = 1
		case time.Since(s.lastHarm) > atOnce && v.confirmed.Before(maxTime(s.lastHarm, s.disturbed)):
			v.copies = 0
		}
	})

	if refilling {
		s.movers = 0
	}
}

// noteExit precedes an end of p that gives its copies no time to catch up. w.mu is held.
func (w *world) noteExit(p *process) {
	s := p.machine.site
	atRest := w.replicas > 0 && w.atRest(s) && !s.awaitsFiles() && s.synced.After(s.moved)
	s.exits = append(s.exits, exit{at: time.Now(), node: p, synced: s.synced, atRest: atRest})
}

// noteCrash takes one copy from each value, and excuses those that had none. w.mu is held.
func (w *world) noteCrash(p *process) {
	s := p.machine.site
	s.crashes = append(s.crashes, time.Now())
	w.forfeit(p, lostUncopied)
	w.noteOrphans(p)
	w.noteLossAtMeeting(p)

	w.values(s, func(k *key, v *change) {
		v.copies = max(v.copies-1, 0)
		v.promoted = v.promoted || !s.served(k, v, p)
	})
}

// noteOrphans is for a process whose place copies take. Under fade, they stay only for a time. w.mu is held.
func (w *world) noteOrphans(p *process) {
	if w.keep {
		return
	}

	s := p.machine.site
	fades := time.Now().Add(copiesStay)
	for _, k := range w.keys {
		v := k.latest(s)
		serves := func(q *process) bool { return q != p && !q.closing && q.node.Serving(k.slot) }
		if slices.ContainsFunc(s.running(), serves) && (v == nil || s.served(k, v, p)) {
			continue
		}

		k.orphaned[s.index] = time.Now()
		if w.replicas == 0 {
			continue
		}

		k.doubt(s, fades)
		if v != nil && v.fades.IsZero() {
			v.fades = fades
		}
	}
}

// doubt notes that the entry of a key may fade from some time on.
func (k *key) doubt(s *site, from time.Time) {
	d := &k.doubts[s.index]
	if time.Now().After(d.to) || from.Before(d.from) {
		d.from = from
	}
	d.to = time.Now().Add(fadingLasts)
}

// inheritDoubt lets a write of a part fade with the entry that it has changed. Only a change of the
// whole value ends the doubt.
func (k *key) inheritDoubt(c *change, partial bool) {
	s := c.site()
	d := &k.doubts[s.index]

	switch {
	case d.to.IsZero():
	case !partial && c.sure && c.excuse == noExcuse:
		*d = period{}
	case partial && (c.from.Before(d.to) || s.wasApart(c.from.Add(-fadingLasts), c.from)):
		c.fades = d.from
	}
}

// noteRenewedCopies is for a split under fade, in which a renewed copy fades like any other. Its original comes back
// with the old TTL. If a client has shortened that, it does not come back at all: nobody knows the new one any more.
func (w *world) noteRenewedCopies(s *site) {
	began := s.splits[len(s.splits)-1].from
	faded := began.Add(copiesStay)
	if (w.replicas == 0) || time.Now().Before(faded) {
		return
	}

	w.values(s, func(k *key, v *change) {
		if !v.fades.IsZero() || v.to.After(began) {
			return
		}

		ends := func(r *change) bool { return r.to.After(began) && (!r.extends || (time.Since(v.from) > v.lifetime())) }
		if slices.ContainsFunc(k.renewalsOf(v), ends) {
			v.fades = faded
		}
	})
}

// mayFade tells whether a fault is so recent that entries of a site may still fade for it.
func (s *site) mayFade() bool {
	from := time.Now().Add(-fadingLasts)
	return s.lastHarm.After(from) || s.wasApart(from, time.Now())
}

// copiedBy returns when a change has reached copies that are in place. A lag holds up each write to the connection,
// and three may come before its own: posted batches, the batch whose answer the sender awaits, and a heartbeat.
// So may all batches of a job.
func (c *change) copiedBy() time.Time {
	if c.lag == 0 {
		return c.to.Add(copiesLag)
	}

	return maxTime(c.to, c.backlog).Add(copiesLag + 4*c.lag)
}

// excuseExit is excuseAge for the crashes of a site.
func (w *world) excuseExit(c *change, read *call) excuse {
	for _, e := range c.site().exits {
		undone := e.mayUndo(c)
		if undone && w.keep && w.replicas > 0 {
			return oldUndone
		}

		inScope := undone || (!e.atRest && e.at.After(c.from))
		if inScope && e.at.After(oldAfterCrash.reach(read)) {
			return oldAfterCrash
		}
	}
	return noExcuse
}
