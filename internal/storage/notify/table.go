package notify

import (
	"runtime"
	"slices"
)

const (
	// DefaultKeys is how many keys are remembered for clients that track what they read.
	DefaultKeys = 1_000_000
	// MaxBytes bounds what those keys take until SetMaxBytes is called: costOf each key, and itemCost
	// for each client that read it.
	MaxBytes = 128 << 20
	keyCost  = 40
	itemCost = 16
	// dropsPerRead is how many keys one read drops at most while there are too many.
	dropsPerRead = 16
	// holdKeys is how many keys background work looks at in one hold.
	holdKeys = 256
	// purgeShare is the part of the keys, as a divisor, that may be orphaned before
	// a pass over all of them is worth its time.
	purgeShare = 8
)

// costOf returns about what a key takes, with its share of the table's spare room.
func costOf(key []byte) int64 { return keyCost + int64(len(key))*3/2 }

// Read notes that a session read a key. The slot is held, as it is for a change, so
// no change falls between the read and the note.
func (n *Notifier) Read(id uint64, slot uint16, key []byte) {
	s := &n.shards[n.eng.ShardOf(slot)]
	at := s.read.find(slot, key)
	if at >= 0 && s.read.entries[at].has(id) {
		return
	}

	n.mu.RLock()
	f := n.byID[id]
	n.mu.RUnlock()
	if f == nil {
		return
	}

	if at >= 0 {
		s.read.entries[at].addReader(f)
	} else {
		s.read.add(slot, key, f)
		n.keys.Add(1)
		n.bytes.Add(costOf(key))
	}
	n.count(f, 1)

	for i := 0; i < dropsPerRead && s.read.live > 0 && n.tooMany(); i++ {
		n.invalidate(s, s.read.oldest, 0)
		s.read.shrink()
	}
}

func (n *Notifier) count(f *tracker, items int64) {
	f.items.Add(items)
	n.items.Add(items)
	n.bytes.Add(items * itemCost)
}

func (n *Notifier) forget(s *shard, at int) {
	n.keys.Add(-1)
	n.bytes.Add(-costOf(s.read.key(at)))
	for f := range s.read.entries[at].readers {
		n.count(f, -1)
	}
	s.read.remove(at)
}

// tooMany tells whether a living client has to be told to forget a key.
func (n *Notifier) tooMany() bool {
	most, orphans := n.maxKeys.Load(), n.orphans.Load()
	maxBytes := n.maxBytes.Load()
	return most > 0 && n.keys.Load()-orphans > most || n.bytes.Load()-min(orphans*4*keyCost, maxBytes/2) > maxBytes
}

// invalidate tells who has read a key, and forgets it.
func (n *Notifier) invalidate(s *shard, at int, author uint64) {
	e := s.read.entries[at]
	s.one[0] = string(s.read.key(at))
	n.forget(s, at)

	n.mu.RLock()
	defer n.mu.RUnlock()
	for f := range e.readers {
		if f.client != nil && len(f.prefixes) == 0 {
			f.client.InvalidateKeys(s.one[:], f.id == author)
		}
	}
}

// invalidateSlot is invalidate for the keys of a slot.
func (n *Notifier) invalidateSlot(s *shard, slot uint16) {
	for at := s.read.oldest; at < len(s.read.entries); at++ {
		if e := &s.read.entries[at]; e.first != nil && e.slot == slot {
			n.invalidate(s, at, 0)
		}
	}
	s.read.shrink()
}

// forgetAll empties a shard, and tells nobody.
func (n *Notifier) forgetAll(s *shard) {
	for s.read.live > 0 {
		n.forget(s, s.read.oldest)
	}
	s.read.shrink()
}

// MaxKeys is how many keys are remembered at most; 0: any number.
func (n *Notifier) MaxKeys() int64 { return n.maxKeys.Load() }

// SetMaxKeys changes MaxKeys and drops the keys that are too many.
func (n *Notifier) SetMaxKeys(most int64) {
	n.maxKeys.Store(most)
	n.dropSurplus()
}

// Bytes returns about what the remembered keys take.
func (n *Notifier) Bytes() int64 { return n.bytes.Load() }

// SetMaxBytes bounds Bytes, and drops the keys that are too many. No shard may be held.
func (n *Notifier) SetMaxBytes(most int64) {
	if n.maxBytes.Swap(most) > most && n.tooMany() {
		n.dropSurplus()
	}
}

func (n *Notifier) dropSurplus() {
	if n.orphans.Load() > 0 {
		n.purge()
	}
	if !n.tooMany() {
		return
	}
	n.eachKey(func(s *shard, at int) {
		if n.tooMany() {
			n.invalidate(s, at, 0)
		}
	})
}

// Purge removes what sessions that ended have read, if that is enough to pay for
// the search. It is to be called regularly, without a hold.
func (n *Notifier) Purge() {
	if n.orphans.Load() > n.keys.Load()/purgeShare {
		n.purge()
	}
}

func (n *Notifier) purge() {
	n.purging.Lock()
	defer n.purging.Unlock()
	defer n.orphans.Add(-n.orphans.Load())
	n.eachKey(n.dropEnded)
}

// dropEnded removes the readers of a key whose sessions have ended, and the key with its last reader.
func (n *Notifier) dropEnded(s *shard, at int) {
	e := &s.read.entries[at]
	if e.others != nil {
		*e.others = slices.DeleteFunc(*e.others, func(f *tracker) bool {
			ended := f.ended.Load()
			if ended {
				n.count(f, -1)
			}
			return ended
		})
	}

	switch {
	case !e.first.ended.Load():
	case e.others == nil || len(*e.others) == 0:
		n.forget(s, at)
	default:
		n.count(e.first, -1)
		e.first = (*e.others)[0]
		*e.others = slices.Delete(*e.others, 0, 1)
	}
}

// eachKey calls fn at least once for every remembered key, under short holds of its shard. It goes
// backwards, so that it misses no entry that moves between two holds.
func (n *Notifier) eachKey(fn func(s *shard, at int)) {
	for i := range n.shards {
		s := &n.shards[i]
		tx := n.eng.LockAny(uint16(i))

		for at := len(s.read.entries) - 1; at >= 0; at = min(at, len(s.read.entries)) - 1 {
			if s.read.entries[at].first != nil {
				fn(s, at)
			}
			if at > 0 && at%holdKeys == 0 {
				tx.Unlock()
				runtime.Gosched()
				tx = n.eng.LockAny(uint16(i))
			}
		}

		s.read.shrink()
		tx.Unlock()
	}
}
