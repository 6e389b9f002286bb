package handoff

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// verifier keeps this node's reconcile.Roster up to date, and with it decides when the entries of
// warm files may be served.
type verifier struct {
	roster *reconcile.Roster
	// departed are processes that have left the targets, until their slots are taken over.
	departed []uint64
	// partial are members whose latest agreement left out the branches of their warm files.
	partial []Peer
	// untried are the members that have neither agreed to this node nor got a slot from it. One that vanishes
	// then may be from another cluster, and must not make that look related.
	untried []Peer
	// strangers are the cluster nodes of members from another cluster. They become this node's own when
	// the merge is over; until then they would make the two clusters look related.
	strangers []uint64
	met       int64 // when the first of them was heard
	// older is since when the longest-running member of a release without rosters has been there.
	older int64
	saved int64 // when the previous process of this node wrote its file

	blank           bool // this process has had no branch yet
	private         bool // some branch here may be; see reconcile.History
	unrevealed      bool // revealVerified has left slots out, which may stay here after all
	seeking         bool // see reconcile.Recorder.Seeking
	serveUnverified bool // see RunnerOptions
}

// noteDepartures notes the members that new targets lack.
func (b *Barrier) noteDepartures(t *Targets) {
	if b.cur == nil {
		b.untried = t.Members
		return
	}
	b.accountForDeparted()
	for _, m := range b.cur.Members {
		if !slices.Contains(t.Members, m) && m != b.self {
			b.departed = append(slices.Clip(b.departed), m.Process())
			if b.blank || !slices.Contains(b.untried, m) {
				b.roster = b.roster.WithClusterNodes(nodeOf(m))
			}
		}
	}
	b.untried = slices.DeleteFunc(slices.Clone(t.Members), func(m Peer) bool {
		return slices.Contains(b.cur.Members, m) && !slices.Contains(b.untried, m)
	})
	b.departed = slices.DeleteFunc(slices.Clone(b.departed), func(process uint64) bool {
		return slices.ContainsFunc(t.Members, func(m Peer) bool { return m.Process() == process })
	})
	b.partial = slices.DeleteFunc(slices.Clone(b.partial), func(p Peer) bool { return !slices.Contains(t.Members, p) })
}

// tried notes that branches have passed between this node and a member.
func (b *Barrier) tried(member Peer) {
	if i := slices.Index(b.untried, member); i >= 0 {
		b.untried = slices.Delete(slices.Clone(b.untried), i, i+1)
	}
}

// accountForDeparted accounts for the departed whose slots have new branches. Those name the gap, so
// nobody needs to wait for such a process any more.
func (b *Barrier) accountForDeparted() {
	if len(b.departed) == 0 {
		return
	}
	b.departed = slices.DeleteFunc(slices.Clone(b.departed), func(process uint64) bool {
		if b.holders.names(process, b.slots.Serving, b.holders.settled()) {
			return false
		}
		b.roster = b.roster.WithEnded(process)
		return true
	})
}

// hostsBy returns the nodes of the inventory's cluster if that is unrelated and no smaller; else nil.
// Its branches must not pass for those of this node's past, which could be taken for a newcomer's.
func (b *Barrier) hostsBy(r *reconcile.Inventory) []uint64 {
	if b.blank || !b.private && !slices.ContainsFunc(r.Parts, isPrivate) {
		return nil
	}
	return b.roster.Hosts(r.Roster)
}

func isPrivate(p reconcile.Part) bool { return p.Private != 0 || p.ClusterNodes != nil }

// hear takes the roster of a member's agreement.
func (b *Barrier) hear(from Peer, r *reconcile.Inventory) {
	b.tried(from)
	b.partial = slices.DeleteFunc(slices.Clone(b.partial), func(p Peer) bool { return p == from })
	b.private = b.private || slices.ContainsFunc(r.Parts, isPrivate)
	switch {
	case r.Roster == nil:
		if b.older == 0 || r.Started < b.older {
			b.older = r.Started
		}
	case b.blank || b.roster.Related(r.Roster):
		b.roster = b.roster.Hearing(r.Roster).WithClusterNodes(r.Roster.ClusterNodes...)
	default:
		b.roster = b.roster.Hearing(r.Roster)
		if len(b.strangers) == 0 {
			b.met = b.millis()
		}
		if len(b.strangers) == 0 && len(b.roster.ClusterNodes) == 1 { // its flushes have nobody to reach
			b.forgetOwnFlushes()
		}
		b.strangers = (&reconcile.Roster{ClusterNodes: b.strangers}).WithClusterNodes(r.Roster.ClusterNodes...).ClusterNodes
	}
	if r.Partial {
		b.partial = append(b.partial, from)
	}
	b.roster = b.roster.WithEnded(r.Witnessed(b.roster)...)
	b.verifyStops(false)
}

// holdsBack tells whether this node has branches from its warm file that it does not export yet.
func (b *Barrier) holdsBack() bool {
	return !b.owning && b.roster.Last.Process != 0 && len(b.parked) > 0
}

// awaitsFiles tells whether some warm file is not verified.
func (b *Barrier) awaitsFiles() bool { return len(b.roster.Open) > 0 }

// verifyStops strikes out the stops that need no waiting. allAgreed says that every member has
// agreed to the present Asks, so that their branches are here.
func (b *Barrier) verifyStops(allAgreed bool) {
	if !b.awaitsFiles() {
		return
	}
	heard := func(m Peer) bool {
		_, unasked := b.unasked[m.ID]
		return !unasked
	}
	witness := func(s reconcile.Stop) bool {
		ran := func(m Peer) bool { return heard(m) && slices.Contains(s.Members, m.Process()) }
		// A member of an earlier release can only say how long it has been there.
		return slices.ContainsFunc(b.cur.Members, ran) || b.older != 0 && b.older <= b.stoppedAt(s)
	}
	b.roster = b.roster.Verify(b.millis(), witness, allAgreed && b.owning && len(b.unasked)+len(b.partial) == 0)
}

// stoppedAt is when a process stopped, as far as this one knows.
func (b *Barrier) stoppedAt(s reconcile.Stop) int64 {
	if s.Process == b.roster.Last.Process {
		return b.saved
	}
	return s.Back
}

// revealVerified serves the entries of the warm files that are verified. The branches of all
// members must have been merged. That is not so in a slot that has got another owner: nobody was asked for it.
func (b *Barrier) revealVerified() {
	b.unrevealed = false
	for slot := range b.fading {
		if b.history[slot].Unverified.Due == 0 || !b.slots.Serving(slot) {
			continue
		}
		if !b.owns(slot) {
			b.unrevealed = true
			continue
		}
		if h, ok := b.history[slot].Verified(b.roster, b.millis()); ok {
			b.setHistory(slot, &h)
		}
	}
}

// Trust serves all that is withheld, on an operator's word that the missing nodes changed nothing.
// It returns the number of those slots.
func (b *Barrier) Trust() (slots int) {
	b.roster = b.roster.Trusting(b.millis())
	for slot, f := range b.fading {
		if f.withheld != 0 {
			h := b.history[slot].Trusted()
			b.setHistory(slot, &h)
			slots++
		}
	}
	return slots
}

// backHome tells whether this node has several members, and its warm file knew them all. Then it is no newcomer.
func (b *Barrier) backHome() bool {
	unknown := func(m Peer) bool { return !slices.Contains(b.roster.Former, nodeOf(m)) }
	return b.owning && len(b.cur.Members) > 1 && !slices.ContainsFunc(b.cur.Members, unknown)
}

// tickRoster does what waits for the members to settle.
func (b *Barrier) tickRoster() {
	b.accountForDeparted()
	if len(b.pending) > 0 {
		return
	}
	before := b.roster
	b.verifyStops(true)
	if b.roster != before || b.unrevealed && len(b.unasked)+len(b.partial) == 0 {
		b.revealVerified()
	}
	if b.serveUnverified && !b.awaitsFiles() {
		b.closeConfirmed()
	}
	if b.holders.settled() && len(b.strangers) > 0 {
		b.forgetOwnFlushes()
		b.roster, b.strangers = b.roster.WithClusterNodes(b.strangers...), nil
	}
	if b.private && !b.seeking && (b.holders.settled() || b.backHome()) { // it has found the cluster that it seeks now
		b.private = false
		for slot, old := range b.history {
			if old != nil && (old.Private != 0 || old.ClusterNodes != nil) {
				h := *old
				h.Private, h.ClusterNodes = 0, nil
				b.history[slot] = &h
			}
		}
	}
}
