package handoff

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// stopped is a time in which this node did not run, and which no member has confirmed yet. Nearly always one does
// within a moment, so the histories of the slots get the doubt only when they are needed.
type stopped struct {
	name  changes.Writer // of the doubt; its Since is the end of that time
	node  uint64
	since Stamp
	slots Set // that have yet to get the doubt
}

func (s *stopped) doubt(hasEntries bool) changes.Doubt {
	d := changes.Doubt{Cause: changes.Standstill, Of: s.node, Since: s.since}
	if hasEntries {
		d.Due = reconcile.DueOf(false, s.name.Since)
	}
	return d
}

// markStopped notes that this node did not run since a time. Others may have served its slots and
// vanished; only a member that was there before can know. Until one has agreed, all fades.
func (b *Barrier) markStopped(since int64) {
	clock := b.slots.Stamps()
	next := stopped{node: nodeOf(b.self), since: clock.StampOf(since), slots: b.served()}
	next.name = changes.Writer{Process: ^b.self.Process(), Since: clock.TickToMilli(b.millis())}
	if !b.unconfirmed.slots.Empty() {
		next.since = min(next.since, b.unconfirmed.since)
	}
	for slot, h := range b.held {
		if h.isParked() {
			next.slots.Add(slot)
		}
	}

	b.survivors = nil
	b.unconfirmed = next
	b.doubting()
}

// takeStandstill returns the time of markStopped if a slot has yet to get its doubt, which the caller then gives it.
func (b *Barrier) takeStandstill(slot uint16) *stopped {
	if !b.unconfirmed.slots.Has(slot) {
		return nil
	}

	b.unconfirmed.slots.Remove(slot)
	return &b.unconfirmed
}

// applyStandstill gives the served slots that doubt.
func (b *Barrier) applyStandstill() {
	if !b.unconfirmed.slots.Empty() {
		b.closeConfirmed()
		b.fold(new(b.unconfirmed.slots.And(b.served())))
	}
}

// closeConfirmed ends the doubts about standstills that are confirmed.
func (b *Barrier) closeConfirmed() {
	if s := &b.unconfirmed; b.isConfirmed(s.node, b.slots.Stamps().MillisOf(s.since)) {
		s.slots = Set{}
	}

	for slot := range b.doubted.All() {
		b.clearDoubts(slot, func(d changes.Doubt) bool { return (d.Cause == changes.Standstill) && b.isCleared(d) })
	}
}

// isConfirmed tells whether another node knows all that has happened since one stopped running.
func (b *Barrier) isConfirmed(node uint64, since int64) bool {
	if b.serveUnverified && b.roster.WithholdsAny() { // nodes that were both stopped would confirm each other
		return false
	}

	confirms := func(e survivor) bool { return (e.node != node) && (e.since <= since) }
	self := survivor{nodeOf(b.self), b.thereSince(b.started, b.roster)}
	return confirms(self) || slices.ContainsFunc(b.survivors, confirms)
}

// thereSince tells since when a node knows all that has happened in its cluster. A restart that no member
// has witnessed ends that: the slots may have gone on to nodes that are lost.
func (b *Barrier) thereSince(started int64, r *reconcile.Roster) int64 {
	if r == nil || b.serveUnverified {
		return started
	}
	return max(started, r.Last.Back)
}

// confirmBy notes the agreement of a member that has been there since a time.
func (b *Barrier) confirmBy(p Peer, since int64) {
	if slices.ContainsFunc(b.survivors, func(e survivor) bool { return e.node == nodeOf(p) }) || len(b.survivors) == 2 && b.survivors[1].since <= since {
		return
	}
	b.survivors = append(slices.Clone(b.survivors[:min(len(b.survivors), 1)]), survivor{nodeOf(p), since})
	slices.SortFunc(b.survivors, func(x, y survivor) int { return cmp.Compare(x.since, y.since) })
	b.closeConfirmed()
}

// survivor is a node that has been there since a time.
type survivor struct {
	node  uint64
	since int64
}

// nodeOf is a short name that all processes of a node share.
func nodeOf(p Peer) uint64 { return Peer{ID: p.ID}.Process() }

// Recheck is for a node that may have missed its own removal: it asks every member for all of
// its slots. It serves on unless one of them objects; see Answered. stood is how long the
// process did not run; 0 if it was only cut off.
func (b *Barrier) Recheck(stood time.Duration) []Ask {
	b.rechecked = b.now()
	if b.retired || b.cur == nil {
		return nil
	}
	if (stood > 0) && b.owning && !b.isLikeAFollower(stood) {
		since := b.millis() - stood.Milliseconds()
		b.noteStandstill(since)
		b.markStopped(since)
	}
	b.mergeReported()

	// A starved node hears nobody for seconds, and so begins another Recheck in the middle of its return.
	b.starved = ((b.rechecking && b.starved) || b.now().Sub(b.rechecked) >= timing.Starved) && !b.awaitsFiles()
	b.longAway = ((b.rechecking && b.longAway) || stood >= longStandstill) && !b.awaitsFiles()
	b.woken = (b.rechecking && b.woken) || stood > 0
	b.rechecking, b.suspended = true, false
	b.copies.rechecking.Store(true)
	b.verdict = noVerdict
	b.standIns = nil
	if !b.owning && b.losesDoubtedSlots() { // its weight went first, so nobody would be asked, and nobody could object
		return b.suspend()
	}
	return b.askEverybody()
}

// isLikeAFollower tells whether a standstill has left this node's entries no further behind a stand-in than a replica
// may be. Should that stand-in crash, they take its place like the replica's, which would not fade either.
func (b *Barrier) isLikeAFollower(stood time.Duration) bool {
	return b.o.Replicated && !b.o.FadeCopies && !b.rechecking && (stood < longStandstill)
}

// verdict is what the agreements to a Recheck say so far.
type verdict uint8

const (
	noVerdict verdict = iota
	notReplaced
	wasReplaced // so the members that have yet to answer may have newer entries too
)

// noteVerdict follows an agreement. clash are the slots that both this node and that member have served.
func (b *Barrier) noteVerdict(clash *Set) {
	if !clash.Empty() {
		b.verdict = wasReplaced
	} else if b.verdict == noVerdict {
		b.verdict = notReplaced
	}
}

func (b *Barrier) isDoubted() bool { return b.rechecking && !b.suspended && b.verdict != notReplaced }

// losesDoubtedSlots tells whether the targets take slots from a node that has just woken, as when it drops its weight.
// A Recheck asks only for owned slots, so it would serve these from its old entries until their owners came for them.
func (b *Barrier) losesDoubtedSlots() bool {
	if !b.woken || !b.isDoubted() {
		return false
	}

	for slot := range uint16(len(b.cur.Owner)) {
		if _, owned := b.cur.owner(slot); owned && b.slots.Serving(slot) && !b.owns(slot) {
			return true
		}
	}

	return false
}

// suspend stops serving until every member has agreed anew.
func (b *Barrier) suspend() []Ask {
	b.suspended, b.objected = true, b.now()
	b.counts.Suspensions++
	b.parkAll()
	if b.starved {
		b.step = starvedStepSlots
	}
	return b.askEverybody()
}

func (b *Barrier) askEverybody() []Ask {
	for _, m := range b.cur.Members {
		if m.ID != b.self.ID {
			b.unasked[m.ID] = struct{}{}
		}
	}
	return b.askAnew()
}
