package handoff

import (
	"math/bits"
	"slices"
)

// Copies are those of this node.
func (r *Runner) Copies() *Copies { return r.b.copies }

// Tagged yields the slots that may hold copies. The more members there are, the fewer these are, so a walk for each
// member costs no more in a large cluster than in a small one.
func (c *Copies) Tagged(yield func(slot uint16) bool) {
	for i := range c.tagged {
		for word := c.tagged[i].Load(); word != 0; word &= word - 1 {
			if !yield(uint16(i*64 + bits.TrailingZeros64(word))) {
				return
			}
		}
	}
}

// SlotsOf returns the slots for which Of returns p.
func (c *Copies) SlotsOf(p Peer) Set { return c.slotsOf(p, State.takesOver) }

func (c *Copies) slotsOf(p Peer, in func(State) bool) (slots Set) {
	tag := c.find(p)
	for slot := range c.Tagged {
		if h := c.holding(slot); tag != 0 && h.sender == tag && in(h.state) {
			slots.Add(slot)
		}
	}

	return slots
}

// Senders returns the processes of which there are copies.
func (c *Copies) Senders() (all []Peer) {
	var before Peer
	for slot := range c.Tagged {
		of := c.sender(slot)
		if of != before && of != (Peer{}) && !slices.Contains(all, of) {
			all = append(all, of)
		}
		before = of
	}

	return all
}

// With runs fn under the lock of the barrier. It is for the methods that neither return Asks nor change serving
// bits, such as those about copies. fn must not call the Runner.
func (r *Runner) With(fn func(*Barrier)) {
	r.mu.Lock()
	defer r.mu.Unlock()

	fn(r.b)
}

// Alive tells whether the targets name that process of a member.
func (r *Runner) Alive(p Peer) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.alive(p)
}

// SetCopying says who knows what the copies of this node's slots lack. It must be called before the first Adopt.
func (r *Runner) SetCopying(c Copying) {
	r.With(func(b *Barrier) { b.copying = c })
}

// SetSyncer says who knows which copies at a taker are the latest. It must be called
// before the first Adopt.
func (r *Runner) SetSyncer(s Syncer) {
	r.With(func(b *Barrier) { b.syncer = s })
}

// DropCopies is Barrier.DropCopies.
func (r *Runner) DropCopies(keep func(slot uint16, of Peer) bool) {
	r.With(func(b *Barrier) { b.DropCopies(keep) })
}

// Served returns the serving bits as they are between two agreements.
func (r *Runner) Served() (slots Set) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for slot := range uint16(MaxSlots) {
		if r.b.slots.Serving(slot) {
			slots.Add(slot)
		}
	}

	return slots
}
