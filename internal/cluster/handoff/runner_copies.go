package handoff

import (
	"math/bits"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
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
func (c *Copies) SlotsOf(p Peer) (slots Set) {
	for slot := range c.Tagged {
		if of, held := c.Of(slot); held && of == p {
			slots.Add(slot)
		}
	}

	return slots
}

// Senders returns the processes of which there are copies.
func (c *Copies) Senders() (all []Peer) {
	var before *copier
	for slot := range c.Tagged {
		if of := c.copierOf(c.tags[slot].Load()); of != nil && of != before {
			before = of
			if !slices.Contains(all, of.Peer) {
				all = append(all, of.Peer)
			}
		}
	}

	return all
}

// AcceptCopies is Barrier.AcceptCopies.
func (r *Runner) AcceptCopies(p Peer, slot uint16, second bool) (why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.AcceptCopies(p, slot, second)
}

// Alive tells whether the targets name that process of a member.
func (r *Runner) Alive(p Peer) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.alive(p)
}

// SetSyncer says who knows which copies at a taker are the latest. It must be called
// before the first Adopt.
func (r *Runner) SetSyncer(s Syncer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.b.syncer = s
}

// EndCopies is Barrier.EndCopies.
func (r *Runner) EndCopies(p Peer, slot uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.b.EndCopies(p, slot)
}

// Sealable is Barrier.Sealable.
func (r *Runner) Sealable() map[uint16]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.Sealable()
}

// SealCopies is Barrier.SealCopies.
func (r *Runner) SealCopies(p Peer, slot uint16, born int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.b.SealCopies(p, slot, born)
}

// DropCopies is Barrier.DropCopies.
func (r *Runner) DropCopies(keep func(slot uint16, of Peer) bool) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.DropCopies(keep)
}

// DisplaceCopies is Barrier.DisplaceCopies.
func (r *Runner) DisplaceCopies(belongHere func(slot uint16, of Peer) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.b.DisplaceCopies(belongHere)
}

// ClaimReserve is Barrier.ClaimReserve.
func (r *Runner) ClaimReserve(p Peer, slot uint16, second bool, outdated reconcile.Filter) (why string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.b.ClaimReserve(p, slot, second, outdated)
}

// SettleReserve is Barrier.SettleReserve.
func (r *Runner) SettleReserve(p Peer, slot uint16, foreign reconcile.Filter) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.b.SettleReserve(p, slot, foreign)
}

// DisclaimReserve is Barrier.DisclaimReserve.
func (r *Runner) DisclaimReserve(p Peer, slot uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.b.DisclaimReserve(p, slot)
}

// PassCopies is Barrier.PassCopies.
func (r *Runner) PassCopies(p Peer, slot uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.b.PassCopies(p, slot)
}

// RankCopies is Barrier.RankCopies.
func (r *Runner) RankCopies(p Peer, slot uint16, second bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.b.RankCopies(p, slot, second)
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
