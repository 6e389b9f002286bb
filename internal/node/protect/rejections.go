package protect

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
)

// Symfony, Rails and Keyv keep an expiry inside the value. They reject an expired one and load, so to spare
// them the wait would only switch collapse off. This file notices such readers by the writes that follow.
// They still get the value, so a mistake costs a wait and never an answer.

const (
	// maxHandouts bounds the keys that one rule follows, and also the families that it remembers.
	maxHandouts = 1024
	// leastRejections of one key are needed, because a single write may be an update.
	leastRejections = 2
)

// family stands for the keys whose shapes differ only in the last segment. They are taken to have the same readers.
type family uint64

func (s *Service) familyOf(at place) family {
	var room [4 * maxName]byte
	shape := appendShape(room[:0], at.key)
	return family(maphash.Bytes(s.seed, shape[:parentOf(shape)]) + uint64(at.db))
}

// handout is a key whose expired value was served.
type handout struct {
	family  family
	until   int64 // a later write would have been too late for a waiter
	served  int
	unasked int // writes beside that of an admitted reload
	written bool
}

// rejections is what the readers under one rule do with expired values.
type rejections struct {
	following atomic.Bool // there are handouts; it spares writers the lock

	mu       sync.Mutex
	handouts map[keyID]handout
	rejected map[family]int64 // the until of the latest handout that has shown it
}

func newRejections() *rejections {
	return &rejections{handouts: map[keyID]handout{}, rejected: map[family]int64{}}
}

func (t *rejections) has(f family) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.rejected[f] != 0
}

func (t *rejections) any() bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	return len(t.rejected) > 0
}

// served notes that a reader has got an expired value, and reports whether it is expected to load all the same.
func (t *rejections) served(id keyID, f family, until int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	h, known := t.handouts[id]
	if !known {
		h = handout{family: f, until: until}
	}

	if known || len(t.handouts) < maxHandouts {
		h.served++
		t.handouts[id] = h
		t.following.Store(true)
	}

	return t.rejected[f] != 0
}

// written notes a store or a delete. It may be called on nil.
func (t *rejections) written(id keyID, asked bool) {
	if t == nil || !t.following.Load() {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	h, known := t.handouts[id]
	if !known {
		return
	}

	// While a miss is open, any store seems to answer it. Only one does.
	if !asked || h.written {
		h.unasked++
	}
	h.written = true
	t.handouts[id] = h

	if min(h.served, h.unasked) >= leastRejections && 2*h.unasked >= h.served && len(t.rejected) < maxHandouts {
		t.rejected[h.family] = max(t.rejected[h.family], h.until)
	}
}

// age ends the handouts that are over. If no write has followed one, its readers were content or the
// database is down, and waiting helps in neither case, unless a later handout says otherwise. It may be called on nil.
func (t *rejections) age(now int64) {
	if t == nil {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	for id, h := range t.handouts {
		if now <= h.until {
			continue
		}

		delete(t.handouts, id)
		if !h.written && h.until > t.rejected[h.family] {
			delete(t.rejected, h.family)
		}
	}

	t.following.Store(len(t.handouts) > 0)
}
