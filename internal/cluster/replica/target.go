package replica

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// Bounds of one receiver.
const (
	// maxQueue and queueBytes bound the changes that wait for a receiver; a slot
	// with a change beyond them is sent anew.
	maxQueue   = 64 << 10
	queueBytes = 8 << 20
	// copyKeys and copyBytes bound a Batch; a single value may be larger.
	copyKeys  = 512
	copyBytes = 256 << 10
	// opened is how many slots are begun at once. It leaves room for the records without a slot.
	opened = MaxRecords - copyKeys - 3
	// arenaBytes is how much room for keys is taken at a time.
	arenaBytes = 32 << 10
)

// slotCopy is what a receiver has of a slot.
type slotCopy uint8

const (
	copyNone    slotCopy = iota // it is not to have copies
	copyInSync                  // it has taken the slot over, or is about to; see FinalSync
	copyWaits                   // copies are to be begun; changes do not matter yet
	copyOpening                 // the receiver is being asked; from here on changes are sent
	copyFills                   // what is there is being sent
	copyFull                    // everything is there
)

// target is the queue of one receiver.
type target struct {
	s      *Streams
	peer   handoff.Peer
	addr   atomic.Pointer[string]
	ctx    context.Context
	cancel context.CancelFunc
	kick   await.Signal // there may be something to send

	measures atomic.Bool // see Target

	// Of the goroutine that sends:
	stream, number uint64
	batch          Batch // the one that is being made or sent
	fill           fill
	heat           heatPass
	census         census
	claims         claims
	seen           seenKeys
	resending      resending
	paged          pagedCopies
	types, seals   bool  // see Ack
	way            int64 // ms: the least that a Batch took of late to be answered, rounded up

	mu      sync.Mutex
	slots   [handoff.MaxSlots]slotCopy
	counts  [copyFull + 1]int // of slots in each state but copyNone
	seconds handoff.Set       // of which somebody else has the first copies
	partial handoff.Set       // of which a collection is still being sent, or whose claim is not settled
	ending  bool              // copies have ended since noteMissed
	behind  handoff.Set       // whose copies have missed changes, until the receiver has dropped them
	begin   []uint16          // slots that wait, in the order in which they are begun
	again   []uint16          // slots that were refused
	at      int64             // ms: when again becomes begin
	queue   []change
	short   [8]change // room for its first changes
	bytes   int
	room    []byte   // for keys
	queued  uint64   // changes so far
	acked   uint64   // of these, those that the receiver has, or need not have
	flight  []change // taken from the queue for the Batch that is under way
	late    []change // their slots were not served any more
	oldest  int64    // ms: when the first that is under way was queued; 0: none

	resendAt map[dbkey.DB]int64 // ms: when the keys of flushed databases are sent again

	sample   keyList // reads that it has not been asked about: census.go
	keys     Share   // at the last census
	unstored unstored

	sent, filled uint64
}

// change is a key that has changed, or what happened to a slot.
type change struct {
	kind      byte // recordSet: look at the key
	sameValue bool // only its deadline has changed, or it was evicted
	slot      uint16
	at        int64
	key       []byte
}

const changeCost = 48 // bytes of a change beside its key

// wants are the slots that a receiver is to have copies of.
type wants struct {
	slots   handoff.Set
	seconds handoff.Set // of which somebody else has the first copies
}

// want says which slots the receiver is to have.
func (t *target) want(w *wants) {
	t.mu.Lock()
	for s := range t.slots {
		slot := uint16(s)
		kind := t.seconds.Has(slot) != w.seconds.Has(slot)
		switch has := t.slots[s] > copyInSync; {
		case w.slots.Has(slot) && !has:
			t.set(slot, copyWaits)
			t.begin = append(t.begin, slot)
		case !w.slots.Has(slot) && has:
			t.set(slot, copyNone)
			t.enqueue(recordEnd, slot, nil, t.s.eng.Now())
		case has && kind && t.slots[s] >= copyOpening:
			t.resyncLocked(slot) // the receiver has to know what its copies are
		}
	}
	for _, c := range t.late {
		if t.slots[c.slot] >= copyOpening {
			t.resyncLocked(c.slot) // it is served again, and a change was not sent
		}
	}
	t.noteMissed()
	t.late, t.seconds = nil, w.seconds
	t.mu.Unlock()
	t.kick.Notify()
}

// set changes the state of a slot. mu is held.
func (t *target) set(slot uint16, to slotCopy) {
	t.noteState(slot, t.slots[slot], to)
	t.counts[t.slots[slot]]--
	t.counts[to]++
	t.slots[slot] = to
	if to != copyWaits && to != copyOpening {
		t.behind.Remove(slot)
	}
}

// push queues a change of a slot that the receiver has.
func (t *target) push(c change) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.slots[c.slot] < copyFills {
		t.s.missed.add(t.peer.Process(), c)
	}
	if t.slots[c.slot] < copyOpening {
		return
	}
	if dbkey.IsWhole(c.key) {
		t.noteFlush(c.key, c.at)
	}
	if len(t.queue) >= maxQueue || t.bytes+len(c.key)+changeCost > queueBytes {
		t.resyncLocked(c.slot)
		t.s.missed.add(t.peer.Process(), c)
		return
	}
	t.enqueue(c.kind, c.slot, c.key, c.at)
	t.queue[len(t.queue)-1].sameValue = c.sameValue
}

// enqueue runs under mu.
func (t *target) enqueue(kind byte, slot uint16, key []byte, now int64) {
	if len(t.room)+len(key) > cap(t.room) {
		t.room = make([]byte, 0, max(arenaBytes, len(key)))
	}
	n := len(t.room)
	t.room = append(t.room, key...)
	t.queue = append(t.queue, change{kind: kind, slot: slot, at: now, key: t.room[n:len(t.room):len(t.room)]})
	t.bytes += len(key) + changeCost
	t.queued++
}

// resync makes the copies of a slot begin anew.
func (t *target) resync(slot uint16) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.slots[slot] >= copyOpening {
		t.resyncLocked(slot)
	}
	t.s.missed.forget(t.holding(slot))
}

// resyncLocked runs under mu.
func (t *target) resyncLocked(slot uint16) {
	t.set(slot, copyWaits)
	t.behind.Add(slot)
	t.begin = append(t.begin, slot)
	t.s.resyncs.Add(1)
}

// position is how many changes were queued.
func (t *target) position() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.queued
}

// reached returns which slots are full, if all changes up to a goal are with the
// receiver.
func (t *target) reached(goal uint64) *[handoff.MaxSlots]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.acked < goal {
		return nil
	}
	full := new([handoff.MaxSlots]bool)
	for s := range t.slots {
		full[s] = t.slots[s] == copyFull && !t.partial.Has(uint16(s))
	}
	return full
}

func (t *target) figures() TargetFigures {
	now := t.s.eng.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	f := TargetFigures{Peer: t.peer, Addr: *t.addr.Load(), LagKeys: t.queued - t.acked, Sent: t.sent, Filled: t.filled, Keys: t.keys}
	f.Full = t.counts[copyFull]
	f.Slots = t.counts[copyWaits] + t.counts[copyOpening] + t.counts[copyFills] + f.Full
	t.partial.Each(func(slot uint16) {
		if t.slots[slot] == copyFull {
			f.Full--
		}
	})
	if t.oldest != 0 {
		f.LagMs = max(now-t.oldest, 0)
	} else if len(t.queue) > 0 {
		f.LagMs = max(now-t.queue[0].at, 0)
	}
	return f
}

// run sends what waits, a Batch at a time, until the receiver is not one any more.
func (t *target) run() {
	idle := time.NewTimer(heartbeatEvery)
	defer idle.Stop()
	for beat := t.nextBeat(); t.ctx.Err() == nil; {
		left := time.Duration(beat-t.s.eng.Now()) * time.Millisecond
		if left <= 0 {
			t.deliver(t.heartbeat())
			t.allowHeat()
			t.census.due = true
			beat = t.nextBeat()
			continue
		}
		t.resend()
		b, upTo, wait := t.build()
		if b != nil {
			t.deliver(b, upTo)
			continue
		}
		idle.Reset(min(wait, left))
		select {
		case <-t.kick:
		case <-idle.C:
		case <-t.ctx.Done():
		}
	}
}

// nextBeat returns when the next heartbeat is due, in ms.
func (t *target) nextBeat() int64 {
	wait := heartbeatEvery
	if t.s.o.OnTheHalfSecond {
		const early = 10 * time.Millisecond // a beat that came so much too soon was on time
		wait = (await.ToAlignedTick(heartbeatEvery)+heartbeatEvery/2-early)%heartbeatEvery + early
	}
	return t.s.eng.Now() + wait.Milliseconds()
}

// kickIfDue wakes the goroutine that sends if changes or slots wait for it.
func (t *target) kickIfDue() {
	t.mu.Lock()
	due := len(t.queue) > 0 || len(t.begin) > 0
	t.mu.Unlock()
	if due {
		t.kick.Notify()
	}
}

// deliver sends a Batch until it is answered.
func (t *target) deliver(b *Batch, upTo uint64) {
	for pause := resendMin; t.ctx.Err() == nil; pause = min(2*pause, maxResend) {
		b.Age = max(t.s.eng.Now()-b.Sent, 0)
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.ctx, sendWait)
		answer, err := t.s.o.Send(ctx, t.peer, *t.addr.Load(), b)
		cancel()
		switch {
		case err == nil:
			t.noteRoundTrip(time.Since(began))
			t.answered(b, upTo, answer)
			return
		case errors.As(err, new(*GapError)):
			t.s.o.Logger.Debug("copies begin anew", "peer", t.peer.ID.String(), "batch", b.Number, "why", err)
			t.restart()
			if b.Number == 1 { // it knows a later process of this node, and nothing else will do
				await.Sleep(t.ctx, refusedWait)
			}
			return
		}
		t.s.o.Logger.Debug("copies wait for a receiver", "peer", t.peer.ID.String(), "batch", b.Number, "why", err)
		await.Sleep(t.ctx, pause)
	}
}

// noteRoundTrip notes how long a Batch took to be answered. The least of late counts; it
// follows a way that has become longer sooner than the receiver does (bestFor).
func (t *target) noteRoundTrip(d time.Duration) {
	way := d.Milliseconds() + 1
	if t.way == 0 || way < t.way {
		t.way = way
	} else {
		t.way += (way - t.way + 7) / 8
	}
}

// answered takes the answer to a Batch.
func (t *target) answered(b *Batch, upTo uint64, answer Ack) {
	now := t.s.eng.Now()
	t.heat.taken, t.types, t.seals = answer.Heat, answer.Types, answer.Seals
	t.paged.lacked(answer.Lacked, now, t.noteLeftOut)
	t.noteWants(b.list, answer.Wants)
	if answer.Unstored {
		t.noteUnstored(now - answer.UnstoredAge)
	}
	t.mu.Lock()
	t.noteCensus(&answer, now)
	for slot := range handoff.SlotsOf(answer.Refused) {
		if t.slots[slot] >= copyOpening {
			t.set(slot, copyWaits)
			t.behind.Remove(slot)
			t.again = append(t.again, slot)
			t.at = now + refusedWait.Milliseconds()
		}
	}
	if answer.Differs {
		t.compare(answer.Held)
	}
	for h := b.Heads; len(h) > 0; h = h[headBytes:] {
		if slot := uint16(h[1])<<8 | uint16(h[2]); (h[0] == recordReset || h[0] == recordClaim) && t.slots[slot] == copyOpening {
			t.set(slot, copyFills)
			t.fill.first = append(t.fill.first, slot)
		}
	}
	t.noteMissed()
	t.acked, t.oldest, t.flight = upTo, 0, t.flight[:0]
	t.filledUp()
	t.mu.Unlock()
	t.s.moved.Notify()
}

// filledUp notes that the receiver has all of some slots. mu is held.
func (t *target) filledUp() {
	for _, slot := range t.fill.done {
		if t.slots[slot] == copyFills {
			t.set(slot, copyFull)
			t.heat.due = true
		}
	}
	t.fill.done, t.partial = nil, t.paged.slots()
	if !t.claims.slots.Empty() {
		t.claims.slots.Each(func(slot uint16) { t.partial.Add(slot) })
	}
}

// compare brings in line what the receiver has with what it should have. mu is
// held.
func (t *target) compare(held []handoff.Range) {
	has := handoff.SetOf(held)
	for s := range t.slots {
		switch is := has.Has(uint16(s)); {
		case !is && t.slots[s] >= copyFills:
			t.resyncLocked(uint16(s))
		case !is && t.slots[s] == copyInSync:
			t.set(uint16(s), copyNone)
		case is && t.slots[s] == copyNone:
			t.enqueue(recordEnd, uint16(s), nil, t.s.eng.Now())
		}
	}
}

// restart begins a new stream: the receiver has lost what it had.
func (t *target) restart() {
	t.s.mu.Lock()
	t.s.last++
	t.stream, t.number = t.s.last, 0
	t.s.mu.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fill, t.paged = fill{}, pagedCopies{}
	t.census = census{}
	t.begin = nil
	t.again = nil
	t.acked, t.oldest = t.queued, 0
	for s := range t.slots {
		switch {
		case t.slots[s] > copyInSync:
			t.resyncLocked(uint16(s))
		case t.slots[s] == copyInSync:
			t.set(uint16(s), copyNone) // the receiver has lost that, too
		}
	}
	t.noteMissed()
	t.queue, t.bytes, t.flight, t.late = nil, 0, nil, nil
}
