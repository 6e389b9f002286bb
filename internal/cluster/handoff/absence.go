package handoff

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/cluster/timing"
)

// markStopped notes that this node did not run since a time. Others may have served its slots and
// vanished; only a member that was there before can know. Until one has agreed, all fades.
func (b *Barrier) markStopped(since int64) {
	now := b.millis()
	b.survivors = nil
	for slot, old := range b.history {
		if old != nil {
			h := old.With(reconcile.Gap{Since: since, Node: nodeOf(b.self), At: now, Due: now + reconcile.FadeFor.Milliseconds()})
			b.setHistory(uint16(slot), &h)
		}
	}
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

// closeConfirmed ends the fading of slots whose stops are confirmed.
func (b *Barrier) closeConfirmed() {
	for _, slot := range slices.Collect(maps.Keys(b.fading)) {
		if h := b.history[slot].Without(b.isConfirmed); len(h.Gaps) < len(b.history[slot].Gaps) {
			b.setHistory(slot, &h)
		}
	}
}

func (b *Barrier) isConfirmed(g reconcile.Gap) bool {
	if b.serveUnverified && b.roster.WithholdsAny() { // nodes that were both stopped would confirm each other
		return false
	}
	confirms := func(e survivor) bool { return e.node != g.Node && e.since <= g.Since }
	self := survivor{nodeOf(b.self), b.thereSince(b.started, b.roster)}
	return g.Since != 0 && (confirms(self) || slices.ContainsFunc(b.survivors, confirms))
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
	if stood > 0 && b.owning {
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
	b.verdict = noVerdict
	b.standIns = nil
	if !b.owning && b.losesDoubtedSlots() { // its weight went first, so nobody would be asked, and nobody could object
		return b.suspend()
	}
	return b.askEverybody()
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

	for slot := range uint16(len(b.history)) {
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
