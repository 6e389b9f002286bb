package engine

import (
	"math"
	"slices"
	"sync/atomic"
)

// A latch keeps the proxies of a move out of each other's way: while some of them change a key on
// one side, nobody changes it on the other side or carries it across. Latches are advice. They stop
// no command, are no entries, and do not follow their slot to another node.

// LatchMode says what a latch is taken for. Holders of the same mode share a key, except for LatchMove.
type LatchMode uint8

// The modes.
const (
	LatchRead LatchMode = iota // looking on both sides
	LatchOld                   // writing to the old cache
	LatchNew                   // writing to this cluster
	LatchMove                  // carrying the key across
)

const (
	// latchLife is how long a latch outlives a holder that has died, and placeLife how long a place
	// in the queue is kept without asking again, in ms.
	latchLife, placeLife = 10_000, 100
	// maxLatches bounds those of an engine, which take about 80 bytes each.
	maxLatches = 1 << 18
	// latchStripes is how many times of release a shard remembers.
	latchStripes = 256
)

// latch is held, or is a place in the queue. Lower tickets go first, so nobody starves.
type latch struct {
	ticket uint64
	until  int64
	mode   LatchMode
	waits  bool
}

// latchTable belongs to a shard, from its first latch on.
type latchTable struct {
	byKey    map[uint64][]latch
	count    *atomic.Int64 // of all shards
	sweptAt  int64
	released [latchStripes]int64 // when a writer last let go of a key of the stripe
}

func (l latch) writes() bool { return !l.waits && l.mode != LatchRead }

func (l latch) blocks(other latch) bool {
	return (l.mode != other.mode || l.mode == LatchMove) && (!l.waits || l.ticket < other.ticket)
}

// Latch takes key in a mode, or changes the mode of a ticket. If it is not granted, the ticket holds
// nothing and has a place in the queue. It also tells whether the key exists, and is no change of it.
func (t *Txn) Latch(key []byte, ticket uint64, mode LatchMode) (granted, exists bool) {
	h, now := t.beginLatch(key)
	t.s.latches.drop(h, ticket, now)
	if t.s.e.latches.Load() >= maxLatches {
		return false, false
	}
	own := latch{ticket: ticket, until: now + latchLife, mode: mode}
	if slices.ContainsFunc(t.s.latches.byKey[h], func(l latch) bool { return l.until > now && l.blocks(own) }) {
		own.waits, own.until = true, now+placeLife
	}
	t.s.latches.add(h, own)
	at, _, _ := t.s.alive(t.slot, t.tag, h, key, now)
	return !own.waits, at != 0
}

// Unlatch lets go of key. With keepPlace the ticket stays in the queue.
func (t *Txn) Unlatch(key []byte, ticket uint64, keepPlace bool) {
	h, now := t.beginLatch(key)
	own, found := t.s.latches.drop(h, ticket, now)
	if found && keepPlace {
		own.waits, own.until = true, now+placeLife
		t.s.latches.add(h, own)
	}
}

// Unlatched returns for at least how many ms no writer has held key.
func (t *Txn) Unlatched(key []byte) int64 {
	t.turn(key)
	table, h, now := t.s.latches, t.hash(key), t.Now()
	switch {
	case table == nil:
		return math.MaxInt32
	case slices.ContainsFunc(table.byKey[h], func(l latch) bool { return l.until > now && l.writes() }):
		return 0
	}
	return min(max(now-table.released[h%latchStripes], 0), math.MaxInt32)
}

// mayMove reports whether a ticket holds key with LatchMove.
func (t *Txn) mayMove(key []byte, ticket uint64) bool {
	return t.s.latches != nil && slices.ContainsFunc(t.s.latches.byKey[t.hash(key)], func(l latch) bool {
		return l.ticket == ticket && l.mode == LatchMove && !l.waits && l.until > t.Now()
	})
}

// beginLatch returns the hash of key and the time. Now and then it removes what has expired.
func (t *Txn) beginLatch(key []byte) (h uint64, now int64) {
	t.turn(key)
	t.check()
	s, now := t.s, t.Now()
	if s.latches == nil {
		s.latches = &latchTable{count: &s.e.latches, sweptAt: now}
	}
	if now-s.latches.sweptAt >= latchLife {
		s.latches.sweptAt = now
		for h := range s.latches.byKey {
			s.latches.remove(h, func(l latch) bool { return l.until <= now })
		}
	}
	return t.hash(key), now
}

func (t *latchTable) add(h uint64, l latch) {
	if t.byKey == nil {
		t.byKey = map[uint64][]latch{}
	}
	t.byKey[h] = append(t.byKey[h], l)
	t.count.Add(1)
}

func (t *latchTable) drop(h, ticket uint64, now int64) (own latch, found bool) {
	t.remove(h, func(l latch) bool {
		if l.ticket == ticket {
			own, found = l, true
		}
		return l.ticket == ticket || l.until <= now
	})
	if found && own.writes() {
		t.released[h%latchStripes] = now
	}
	return own, found
}

func (t *latchTable) remove(h uint64, goes func(latch) bool) {
	before := t.byKey[h]
	rest := slices.DeleteFunc(before, goes)
	t.count.Add(int64(len(rest) - len(before)))
	if len(rest) > 0 {
		t.byKey[h] = rest
		return
	}
	delete(t.byKey, h)
	if len(t.byKey) == 0 {
		t.byKey = nil // a map never shrinks
	}
}
