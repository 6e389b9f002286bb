package handoff

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A node that returns with a warm file has to go through the entries of each slot before it serves that. If the
// stand-ins gave all slots up at once, the last would be unserved for seconds, and one answer would have to
// carry all changed keys. So it asks for a few at a time, and the stand-ins serve the rest meanwhile.
// So does a node that returns from an absence to slow stand-ins, and any whose agreements come too late.
// Every member still agrees to every slot before it is opened.

const (
	// StepEntries and stepSlots bound one step. Going through so many entries takes about a twentieth of a second.
	StepEntries = 1 << 17
	stepSlots   = 256
	// Each slot with an entry is merged, and small ones share pages of the index. So from manyEntries on, taking all
	// at once can outlast a client's timeout. Their steps are wide, since requests are forwarded until the last.
	manyEntries   = 1 << 10
	wideStepSlots = 1024
	// minStepSlots is the least that a step shrinks to. Below it, the round trips cost more than the slots.
	minStepSlots = 32
	// A starved node begins with starvedStepSlots. Steps are halved towards that after a longHold, and doubled after a shortHold.
	starvedStepSlots = 64
	longHold         = timing.Slow
	shortHold        = timing.Tick
	// stepsWithin is how soon an owner that takes steps asks again.
	stepsWithin = maxRest + slowRepeatMax
	// longStandstill is one after which others are likely to serve this node's slots.
	longStandstill = 10 * time.Second
)

// stepOfFile returns how many slots a node takes back at a time; 0: all.
func stepOfFile(was Previous) int {
	switch {
	case was.Large:
		return stepSlots
	case was.Entries > manyEntries:
		return wideStepSlots
	}

	return 0
}

// beginsSteps tells whether a member's word that it serves gained slots makes this node take them in steps.
func (b *Barrier) beginsSteps(standIn Peer, took time.Duration) bool {
	// The stand-in must have run since the stop: otherwise the file is withheld until all of its slots are open.
	large := b.fileStep != 0 && !b.rechecking && slices.Contains(b.roster.Last.Members, standIn.Process())
	slow := (took >= timing.Busy || b.starved || b.longAway) && b.gained.Len() > stepSlots && !b.awaitsFiles()
	if b.step != 0 || (!large && !slow) {
		return false
	}

	for slot, h := range b.held {
		stored := h.marks.Has(reconcile.Stored)
		if h.isParked() && b.gained.Has(slot) && ((stored && large) || (!stored && b.rechecking && slow)) {
			return true
		}
	}

	return false
}

// noteStarvation judges by all answers to a recheck. Under a CPU limit, the one that matters can be quick by chance.
func (b *Barrier) noteStarvation(a *Answer) {
	if b.rechecking && (a.Ready || a.Why != "") && a.took >= timing.Starved && !b.awaitsFiles() {
		b.starved = true
	}
}

// holdsOff tells whether a recheck only asks who serves this node's slots. A stand-in would give all of them up at a last Ask.
func (b *Barrier) holdsOff() bool { return (b.starved || b.longAway) && b.rechecking && !b.suspended }

// planShrinking follows a member that could not give the gained slots up in time. Other givers may have done so,
// and their answers are awaited.
func (b *Barrier) planShrinking() {
	if b.shrinking {
		return
	}

	b.shrinking = true
	for id, p := range b.pending {
		p.awaited = p.ready
		b.pending[id] = p
	}
}

// shrinkStep asks for fewer slots, if that is planned and those answers are in.
func (b *Barrier) shrinkStep() []Ask {
	if !b.shrinking {
		return nil
	}
	for _, p := range b.pending {
		if p.awaited {
			return nil
		}
	}

	b.shrinking = false
	if b.gained.Len() <= minStepSlots || (b.step == 0 && b.awaitsFiles()) {
		return nil
	}

	b.mergeReported()
	b.step = min(max(b.gained.Len()/2, minStepSlots), stepSlots)

	return b.askAnew()
}

// limitToStep moves the gained slots beyond one step out of gained and owned, to those for later.
func (b *Barrier) limitToStep(owned *Set) {
	b.later = Set{}
	b.confirming = false
	if (b.step == 0) || b.o.Unsharded { // one step would have all keys, and clients take the other slots for theirs
		return
	}

	// A starved node begins further Rechecks during its steps. A stand-in's READY for a waiting slot would pass for an
	// objection, and the return would begin anew each time. So such a Recheck asks only for the slots that have returned.
	returned := owned.Without(b.gained)
	if b.rechecking && !b.suspended && !returned.Empty() && !b.gained.Empty() && (len(b.unasked) > 0) {
		b.confirming = true
		b.later = b.gained
		b.gained = Set{}
		*owned = returned
		return
	}

	slots := 0
	entries := int64(0)
	all := b.gained
	all.Each(func(slot uint16) {
		if slots < b.step && entries < StepEntries {
			slots++
			entries += b.slots.Keys(slot)
			return
		}

		b.later.Add(slot)
		b.gained.Remove(slot)
		owned.Remove(slot)
	})
}

// nextStep returns the Asks of the next step, once the last one is open. That has held its slots for a time.
func (b *Barrier) nextStep(held time.Duration) []Ask {
	if !b.gained.Empty() || b.later.Empty() {
		return nil
	}

	if b.confirming && (len(b.pending) > 0) {
		return nil
	}
	if b.rechecking && !b.suspended {
		// Nobody else has served what has returned, so the node goes on from where the first objection left it.
		b.suspended = true
		b.objected = b.now()
	}
	if b.confirming {
		return b.askAnew()
	}

	b.steps++
	switch {
	case held >= longHold && b.step > starvedStepSlots:
		b.step = max(b.step/2, starvedStepSlots)
	case held > 0 && held < shortHold && b.step < stepSlots:
		b.step = min(2*b.step, stepSlots)
	}

	return b.askAnew()
}

// offers are the slots for which this node has answered READY under its present targets. Their owners know where
// they are. A reminder during steps would have an owner ask for all earlier ones again, and merge them.
type offers struct {
	slots   Set
	askedAt map[topology.NodeID]time.Time
}

func (o *offers) note(owner topology.NodeID, held Set, now time.Time) {
	if _, known := o.askedAt[owner]; !known && held.Len() <= minStepSlots { // so few are not taken in steps
		return
	}

	if o.askedAt == nil {
		o.askedAt = map[topology.NodeID]time.Time{}
	}
	o.askedAt[owner] = now
	o.slots = o.slots.Or(held)
}

// awaited tells whether the owner of a slot knows of it, and is still asking.
func (o *offers) awaited(slot uint16, owner topology.NodeID, now time.Time) bool {
	return o.slots.Has(slot) && now.Sub(o.askedAt[owner]) < stepsWithin
}

// awaits tells whether a slot is owned here and not open yet.
func (b *Barrier) awaits(slot uint16) bool { return b.gained.Has(slot) || b.later.Has(slot) }

// noteLostStandIns remembers the members that vanish during steps. The others have agreed to this node for all
// slots at its first Ask, so they would not name a stand-in that has served on.
func (b *Barrier) noteLostStandIns(next *Targets) {
	if b.step == 0 && b.lostStandIns == nil {
		return
	}

	for _, m := range b.cur.Members {
		if !slices.Contains(next.Members, m) {
			b.lostStandIns = withLost(b.lostStandIns, changes.Writer{Process: m.Process(), Since: b.slots.Stamps().StampOf(b.born.UnixMilli())})
		}
	}
}

// withLostStandIns adds them to the vanished holders of a parked slot, unless a member has served it until now.
func (b *Barrier) withLostStandIns(slot uint16, lost []changes.Writer) []changes.Writer {
	own := b.held[slot]
	if !own.isParked() || own.marks.Has(reconcile.Live) || slices.ContainsFunc(b.unmerged[slot].copies, func(r reported) bool { return r.Has(reconcile.Live) }) {
		return lost
	}

	for _, standIn := range b.lostStandIns {
		// One that was only cut off has agreed again, and told of its copy.
		if b.holders.alive[standIn.Process] {
			continue
		}
		if !slices.ContainsFunc(lost, func(t changes.Writer) bool { return t.Process == standIn.Process }) {
			lost = withLost(lost, standIn)
		}
	}

	return lost
}
