package handoff

import (
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// maxCopied is how many processes a node has had copies of in its life; it takes
// none of further ones.
const maxCopied = 1<<16 - 1

// Copies has the state and the History of each slot. Only the Barrier changes them. Any goroutine may read them.
type Copies struct {
	words     []atomic.Uint32
	histories []atomic.Pointer[changes.History]
	held      []atomic.Uint64           // a bit for each slot in that state
	peers     atomic.Pointer[[]*copier] // a sender's tag - 1 is an index; only grows
	records   atomic.Int64              // see HistoryBytes

	rechecking atomic.Bool // that of the Barrier
}

func newCopies(slots int) *Copies {
	c := &Copies{words: make([]atomic.Uint32, slots), histories: make([]atomic.Pointer[changes.History], slots),
		held: make([]atomic.Uint64, (slots+63)/64)}
	c.peers.Store(new([]*copier))
	return c
}

// copier is a process whose stream was accepted. Each has a lock of its own, so streams do not wait for each other.
type copier struct {
	Peer
	mu       sync.Mutex // held while its copies are written, and to take a slot from it; after the Runner's, before a shard's
	position position
}

// History returns that of a slot, which must not be changed; nil if the slot is empty. It lacks what the present
// owner has done since it was made: the engine's change log has that.
func (c *Copies) History(slot uint16) *changes.History { return c.histories[slot].Load() }

func (c *Copies) setHistory(slot uint16, h *changes.History) {
	if old := c.histories[slot].Swap(h); old != nil {
		c.records.Add(-int64(old.Len()))
	}
	if h != nil {
		c.records.Add(int64(h.Len()))
	}
}

// recordBytes is the size of a changes.Record.
const recordBytes = 24

// HistoryBytes is about how much memory the changed keys of all histories take.
func (c *Copies) HistoryBytes() int64 { return c.records.Load() * recordBytes }

// Of returns the process whose stream the copy of a slot follows.
func (c *Copies) Of(slot uint16) (Peer, bool) {
	if tag := c.word(slot).sender; tag != 0 {
		return c.copierOf(tag).Peer, true
	}
	return Peer{}, false
}

// follows tells whether Of returns p.
func (c *Copies) follows(slot uint16, p Peer) bool {
	of, ok := c.Of(slot)
	return ok && (of == p)
}

func (c *Copies) copierOf(tag uint16) *copier { return (*c.peers.Load())[tag-1] }

// Doubtful tells whether a copy must answer no read: another node may be serving the slot, or its entries are withheld.
func (c *Copies) Doubtful(slot uint16) bool { return c.has(slot, isPassed|isHidden) }

// MayHaveMissedOwners tells whether this node was away, so that others may have taken over without its agreement.
func (c *Copies) MayHaveMissedOwners() bool { return c.rechecking.Load() }

// Inherited tells whether the node whose stream a copy follows has asked for the slot again, as after a restart in place.
func (c *Copies) Inherited(slot uint16) bool { return c.has(slot, isInherited) }

// Second tells whether another holder has more of a slot.
func (c *Copies) Second(slot uint16) bool { return c.has(slot, isSecond) }

// Lent tells whether a copy has entries for which its owner may have had no room.
func (c *Copies) Lent(slot uint16) bool { return c.has(slot, isLent) }

// MayGive tells whether a copy may have entries that its owner has yet to fetch.
func (c *Copies) MayGive(slot uint16) bool { return !c.has(slot, ranksAsCopy) }

// Awaited tells whether the stream of a new owner is yet to begin.
func (c *Copies) Awaited(slot uint16) bool { return c.has(slot, isAwaited) }

// Writing is the right to change the copies of one process. Until Unlock, no slot is taken from it.
type Writing struct {
	c   *Copies
	tag uint16 // 0: the process has never had copies here
}

// Lock begins a Writing.
func (c *Copies) Lock(p Peer) Writing {
	w := Writing{c, c.find(p)}
	if w.tag != 0 {
		c.copierOf(w.tag).mu.Lock()
	}
	return w
}

// TryLock is Lock that fails if it would have to wait.
func (c *Copies) TryLock(p Peer) (Writing, bool) {
	w := Writing{c, c.find(p)}
	return w, w.tag == 0 || c.copierOf(w.tag).mu.TryLock()
}

// Holds tells whether the copy of a slot follows the process.
func (w Writing) Holds(slot uint16) bool { return (w.tag != 0) && (w.c.word(slot).sender == w.tag) }

// Unlock ends the Writing.
func (w Writing) Unlock() {
	if w.tag != 0 {
		w.c.copierOf(w.tag).mu.Unlock()
	}
}

// find returns the tag of p, 0 if there is none.
func (c *Copies) find(p Peer) uint16 {
	for i, of := range slices.Backward(*c.peers.Load()) { // the latest are the likely ones
		if of.Peer == p {
			return uint16(i + 1)
		}
	}
	return 0
}

// tagFor is find that adds p; 0 if there are too many.
func (c *Copies) tagFor(p Peer) uint16 {
	if tag := c.find(p); tag != 0 {
		return tag
	}

	all := *c.peers.Load()
	if len(all) == maxCopied {
		return 0
	}
	all = append(all[:len(all):len(all)], &copier{Peer: p})
	c.peers.Store(&all)
	return uint16(len(all))
}

// Held yields the slots in that state. The more members there are, the fewer these are, so a walk for each
// member costs no more in a large cluster than in a small one.
func (c *Copies) Held(yield func(slot uint16) bool) {
	for i := range c.held {
		for word := c.held[i].Load(); word != 0; word &= word - 1 {
			if !yield(uint16(i*64 + bits.TrailingZeros64(word))) {
				return
			}
		}
	}
}

// SlotsOf returns the slots for which Of returns p.
func (c *Copies) SlotsOf(p Peer) (slots Set) {
	tag := c.find(p)
	for slot := range c.Held {
		if (tag != 0) && (c.word(slot).sender == tag) {
			slots.Add(slot)
		}
	}
	return slots
}

// Senders returns the processes of which there are copies.
func (c *Copies) Senders() (all []Peer) {
	var before Peer
	for slot := range c.Held {
		of, fed := c.Of(slot)
		if fed && (of != before) && !slices.Contains(all, of) {
			all = append(all, of)
		}
		before = of
	}
	return all
}
