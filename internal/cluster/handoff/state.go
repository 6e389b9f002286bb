package handoff

import (
	"fmt"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// State says what a node has of one slot.
type State uint8

const (
	// Empty has nothing.
	Empty State = iota

	// Held is a copy: a History, and any entries that are current at its position. A replica, a warm file and
	// what a previous owner has left are all that.
	Held

	// Served is the copy that answers clients. The serving bit is on in no other state.
	Served
)

func (s State) String() string { return [...]string{"empty", "held", "served"}[s] }

// word is a State with what requests and streams must see together with it, since they take no lock.
type word struct {
	state  State
	flags  flags
	sender uint16 // whose stream the copy follows: see Copies.find; 0: nobody's
}

type flags uint8

const (
	isSecond    flags = 1 << iota // another holder has more of the sender's keys
	isPassed                      // this node has agreed to another node than the sender's
	isInherited                   // it has agreed to the sender's node, which may be serving anew
	isHidden                      // a doubt hides the entries
	isLent                        // see heldSlot
	isAwaited                     // likewise
	ranksAsCopy                   // see Rank
	ranksAsReserve
)

func (f *flags) set(some flags, on bool) {
	*f &^= some
	if on {
		*f |= some
	}
}

func (c *Copies) word(slot uint16) word {
	w := c.words[slot%MaxSlots].Load()
	return word{state: State(w), flags: flags(w >> 8), sender: uint16(w >> 16)}
}

func (c *Copies) has(slot uint16, some flags) bool { return c.word(slot).flags&some != 0 }

// State returns the state of a slot. It takes no lock.
func (c *Copies) State(slot uint16) State { return c.word(slot).state }

// store is the only function that changes the word of a slot, or its serving bit.
func (b *Barrier) store(slot uint16, next word) {
	c := b.copies
	old := c.word(slot)

	// A batch that is being stored must end before its stream loses the slot. Other changes do not wait for it.
	if (old.sender != 0) && (next.sender != old.sender) {
		stream := c.copierOf(old.sender)
		stream.mu.Lock()
		defer stream.mu.Unlock()
	}
	c.words[slot].Store(uint32(next.state) | (uint32(next.flags) << 8) | (uint32(next.sender) << 16))

	bit := uint64(1) << (slot % 64)
	if next.state == Held {
		c.held[slot/64].Or(bit)
	} else {
		c.held[slot/64].And(^bit)
	}

	if (old.state == Served) != (next.state == Served) {
		b.slots.SetServing(slot, next.state == Served)
	}
}

func (b *Barrier) setFlags(slot uint16, some flags, on bool) {
	w := b.copies.word(slot)
	w.flags.set(some, on)
	b.store(slot, w)
}

func (b *Barrier) state(slot uint16) State { return b.copies.State(slot) }

// Check returns a slot whose records do not fit its state.
func (b *Barrier) Check() error {
	for i := range b.copies.words {
		slot := uint16(i)
		w := b.copies.word(slot)
		h := b.held[slot]
		_, fades := b.fading[slot]

		fits := [...]bool{
			(w.state == Served) || !b.slots.Serving(slot), // a node that saves clears its bits by itself
			(b.copies.History(slot) != nil) == (w.state != Empty),
			((h != nil) || (w.sender != 0)) == (w.state == Held),
			(w.state != Empty) || b.retired || (b.slots.Keys(slot) == 0),
			!fades || (w.state == Served),
			(h == nil) || (h.marks.Has(reconcile.Lent) == (w.flags&isLent != 0)),
		}
		for rule, holds := range fits {
			if !holds {
				return fmt.Errorf("slot %d is %v, which breaks rule %d of Barrier.Check", slot, w.state, rule+1)
			}
		}
	}
	return nil
}
