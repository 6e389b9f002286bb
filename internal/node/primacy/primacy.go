// Package primacy owns the rank by which the owner of an unsharded cluster stays the owner, and the next one is chosen.
// A node that has taken the slots over announces a higher term than any member's. So the previous owner is only a replica
// when it returns, and a node that starts is one whatever its clock says. Among replicas, one with more memory comes first.
//
// It never gives up or takes a slot: the placement reads the ranks, and the barrier follows the View.
//
// Concurrency: a Keeper belongs to the goroutine that calls Run.
package primacy

import (
	"context"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Neither a write nor a new memory limit wakes a Keeper. It looks for them so often.
const (
	writesEvery = 100 * time.Millisecond
	memoryEvery = 5 * time.Second
)

// Rank has the fields of a topology.Member that order the nodes of an unsharded cluster.
type Rank struct{ Term, MemoryMiB uint32 }

// State is what a node knows beside its View.
type State struct {
	// Serving tells whether the node serves the keys, and all members of the View agree to that. One that was cut off serves
	// them too. If it meets the replicas again before the owner, it must not outrank that owner.
	Serving bool
	// InMinority says that the silent members are more than those of the View.
	InMinority bool
	// SilentTerm is the highest term among the members that may be serving on the other side of a cut.
	SilentTerm uint32
	// Written says that a client has changed a key here while members were missing.
	Written   bool
	MemoryMiB uint32
}

// Parts are all that a Keeper knows of its node.
type Parts struct {
	Self    topology.NodeID
	View    func() *topology.View
	State   func(v *topology.View) State
	Changed func() <-chan struct{} // closed when the View or State.Serving has changed
	// Announce changes the node's own rank, and adopts the View that follows.
	Announce func(Rank)
}

// Keeper announces the ranks of one node.
type Keeper struct {
	p       Parts
	highest uint32 // term of other nodes, also of those that have gone
	hasMet  bool   // another node
}

// New returns a Keeper that has seen no View.
func New(p Parts) *Keeper { return &Keeper{p: p} }

// Run follows the node until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	for ctx.Err() == nil {
		changed := k.p.Changed()
		v := k.p.View()
		state := k.p.State(v)

		i, _ := v.Index(k.p.Self)
		own := v.Member(i)
		if next := (Rank{k.term(v, own, state), state.MemoryMiB}); next != (Rank{own.Term, own.MemoryMiB}) {
			k.p.Announce(next)
		}

		pause := memoryEvery
		if state.Serving && (state.SilentTerm > own.Term) {
			pause = writesEvery
		}
		await.Within(ctx, pause, changed)
	}
}

// term returns the one that the node should have.
func (k *Keeper) term(v *topology.View, own *topology.Member, state State) uint32 {
	k.hasMet = k.hasMet || (v.Len() > 1)
	for _, m := range v.Members() {
		if m.ID != own.ID {
			k.highest = max(k.highest, m.Term)
		}
	}

	owner := v.OwnerMember(0)
	switch {
	case owner == nil:
	case owner.ID != own.ID:
		// The term of a former owner would make it the next one, although a replica has more room for the keys.
		hasMoreRoom := func(m topology.Member) bool { return (m.ID != owner.ID) && (m.MemoryMiB > own.MemoryMiB) }
		if (owner.Term > own.Term) && slices.ContainsFunc(v.Members(), hasMoreRoom) {
			return 0
		}
	case state.Serving && (own.Term <= k.highest) && k.mayOutrankAll(v, state):
		return k.highest + 1
	}

	return own.Term
}

// mayOutrankAll tells whether a node that serves the keys should keep them when the others are back.
func (k *Keeper) mayOutrankAll(v *topology.View, state State) bool {
	switch {
	case v.Len() > 1:
		return true
	case !k.hasMet: // it has no rival
		return false
	case state.InMinority: // it is more likely cut off than they are dead, and they have kept their owner
		return false
	}

	// Of two nodes, neither can tell which is cut off. If no client has written here, the other has all that there is.
	return state.Written || (state.SilentTerm == 0)
}
