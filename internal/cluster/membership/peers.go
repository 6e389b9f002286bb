package membership

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// The detector's table of peers: which incarnation of an ID counts, and who is watched.

// sharesID reports whether q is another incarnation of this node.
func (p *detector) sharesID(q *peer) bool { return q.member.ID == p.self.ID }

// isMember reports whether q is the current incarnation of its ID and neither dead nor
// gone on purpose.
func (p *detector) isMember(q *peer) bool {
	return p.current[q.member.ID] == q && !q.dead && !q.left
}

// where returns the peers that match, in the order of their names.
func (p *detector) where(match func(*peer) bool) (peers []*peer) {
	for _, q := range p.order {
		if match(q) {
			peers = append(peers, q)
		}
	}
	return peers
}

// sample returns up to n of peers, chosen at random.
func (p *detector) sample(peers []*peer, n int) []*peer {
	p.rng.Shuffle(len(peers), func(i, j int) { peers[i], peers[j] = peers[j], peers[i] })
	return peers[:min(len(peers), n)]
}

// position returns the index in p.order of the first name that is not below name.
func (p *detector) position(name string) int {
	i, _ := slices.BinarySearchFunc(p.order, name, func(q *peer, name string) int { return cmp.Compare(q.name, name) })
	return i
}

// incarnations returns the peers with this ID. The result is a part of p.order.
func (p *detector) incarnations(id topology.NodeID) []*peer {
	first := p.position(id.String())
	end := first
	for end < len(p.order) && p.order[end].member.ID == id {
		end++
	}
	return p.order[first:end]
}

// hasRival reports whether another incarnation may be running at the data address of q. A data reply
// names only the ID, and then proves nothing of q.
func (p *detector) hasRival(q *peer) bool {
	return slices.ContainsFunc(p.incarnations(q.member.ID), func(o *peer) bool {
		return o != q && !o.dead && !o.left && o.member.Host == q.member.Host && o.member.Port == q.member.Port
	})
}

// alive handles a join or an update: memberlist holds ev.name alive.
func (p *detector) alive(now time.Time, ev event) {
	q := p.peers[ev.name]
	if q == nil {
		if ev.member.State == topology.Left {
			return
		}
		if p.current[ev.member.ID] == nil && p.members+1 >= MaxPeers || len(p.peers) >= 2*MaxPeers {
			p.act(action{kind: actRefused, name: ev.name, member: ev.member})
			return
		}
		q = &peer{name: ev.name, member: ev.member, empty: ev.empty, lastSeen: now}
		p.add(now, q)
		if p.sharesID(q) {
			p.dialIncarnation(now, q)
		} else if p.isMember(q) {
			p.actOn(q, actJoined, "")
		}
	}
	if q.member != ev.member {
		q.member, p.dirty = ev.member, true
	}
	p.saysDegraded(now, q, ev.degraded)
	if left := ev.member.State == topology.Left; left != q.left {
		q.left = left
		if left {
			p.actOn(q, actLeft, "")
		}
		p.reindex(q.member.ID)
	}
	p.change(q, func() { q.gone = false })
	q.lastSeen = now
	if q.dead || q.fails > 0 {
		p.dialSoon(now, q) // gossip alone does not bring it back
	}
	p.dialIfDue(now, q)
}

// add records a new incarnation. It replaces earlier ones of the same ID that are dead. Living
// ones are dialled, and dropped if they refuse: after a wall clock was set back, the one with the
// lower boot is the successor, and gossip would not tell of it again.
func (p *detector) add(now time.Time, q *peer) {
	for _, old := range slices.Clone(p.incarnations(q.member.ID)) {
		switch {
		case old.member.Boot >= q.member.Boot:
		case old.dead || old.left:
			p.remove(old)
		case !p.sharesID(old):
			old.forced, old.nextDial = true, now
		}
	}
	p.peers[q.name] = q
	p.order = slices.Insert(p.order, p.position(q.name), q)
	p.reindex(q.member.ID)
}

// remove forgets a peer; reindex of its ID must follow.
func (p *detector) remove(q *peer) {
	delete(p.peers, q.name)
	i := p.position(q.name)
	p.order = slices.Delete(p.order, i, i+1)
}

func (p *detector) drop(q *peer) {
	p.remove(q)
	if p.superseded == q {
		p.superseded = nil
	}
	p.reindex(q.member.ID)
}

// reindex decides which incarnation of an ID counts: a living one before a dead one,
// then the later.
func (p *detector) reindex(id topology.NodeID) {
	before := p.current[id]
	delete(p.current, id)
	if before != nil && before.counted { // it may have been removed
		before.counted = false
		p.members--
	}
	var best *peer
	for _, q := range p.incarnations(id) {
		if q.left || p.sharesID(q) {
			continue
		}
		if best == nil || best.dead && !q.dead || best.dead == q.dead && q.member.Boot > best.member.Boot {
			best = q
		}
	}
	if best != nil {
		p.current[id] = best
		if !best.dead {
			best.counted = true
			p.members++
			if before != nil && before != best {
				best.forced, best.nextDial = true, p.lastTick // it was not dialled while another one counted
			}
		}
	}
	p.watch()
	p.dirty = true
}

// watch chooses the next living members by ID.
func (p *detector) watch() {
	for _, q := range p.watches {
		q.watched = false
	}
	p.watches = p.watches[:0]
	first := p.position(p.self.ID.String())
	for i := range p.order {
		q := p.order[(first+i)%len(p.order)]
		if !p.isMember(q) {
			continue
		}
		q.watched = true
		p.watches = append(p.watches, q)
		if len(p.watches) == watchedPeers {
			return
		}
	}
}

// onlyRemembered reports whether q is kept only so that heal can try its address.
func (q *peer) onlyRemembered() bool { return q.dead && q.gone && q.deadAt.IsZero() }

// forgetOldest limits the peers that are only remembered to the latest maxRemembered.
func (p *detector) forgetOldest() {
	old := p.where((*peer).onlyRemembered)
	slices.SortStableFunc(old, func(a, b *peer) int { return b.lastSeen.Compare(a.lastSeen) })
	for _, q := range old[min(len(old), maxRemembered):] {
		p.drop(q)
	}
}

// snapshot returns the membership as it is believed now.
func (p *detector) snapshot(now time.Time) Snapshot {
	s := Snapshot{Version: p.version, SelfSuspect: p.guard == guardHolding}
	if p.superseded != nil {
		s.Superseded, s.By = true, p.superseded.member
	}
	s.Members = make([]Peer, 0, len(p.current)+1)
	var dead []*peer
	for _, q := range p.order {
		if p.isMember(q) {
			s.Members = append(s.Members, Peer{Member: q.member, Health: q.health(), RTT: q.rtt, DialRTT: q.dialRTT,
				Degraded: q.degraded, Failing: q.failing, Empty: q.empty})
		} else if p.current[q.member.ID] == q && now.Sub(q.deadAt) < DeadListed {
			dead = append(dead, q)
		}
	}
	slices.SortStableFunc(dead, func(a, b *peer) int { return b.deadAt.Compare(a.deadAt) })
	for _, q := range dead[:min(len(dead), MaxDeadListed)] {
		s.insert(Peer{Member: q.member, Health: Dead, Refused: q.diedRefusing})
	}
	s.insert(Peer{Member: p.self, Degraded: p.degraded})
	return s
}

func (s *Snapshot) insert(p Peer) {
	i, _ := slices.BinarySearchFunc(s.Members, p.ID, func(m Peer, id topology.NodeID) int { return m.ID.Compare(id) })
	s.Members = slices.Insert(s.Members, i, p)
}
