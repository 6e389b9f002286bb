// Package primacy owns the term by which the owner of an unsharded cluster stays the owner. A node that has taken the
// slots over announces a higher term than any member's. So the previous owner is only a replica when it returns, and
// a node that starts is one whatever its clock says.
//
// It never gives up or takes a slot: the placement reads the terms, and the barrier follows the View.
//
// Concurrency: a Keeper belongs to the goroutine that calls Run.
package primacy

import (
	"context"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Parts are all that a Keeper knows of its node.
type Parts struct {
	Self topology.NodeID
	View func() *topology.View
	// Serving tells whether the node serves the keys, and all members of a View agree to that. One that was cut off serves
	// them too. If it meets the replicas again before the owner, it must not outrank that owner.
	Serving func(v *topology.View) bool
	Changed func() <-chan struct{} // closed when either of those has changed
	// Announce changes the node's own term, and adopts the View that follows.
	Announce func(term uint32)
}

// Keeper announces the terms of one node.
type Keeper struct {
	p           Parts
	highest     uint32 // of other nodes, also of those that have gone
	mostMembers int
}

// New returns a Keeper that has seen no View.
func New(p Parts) *Keeper { return &Keeper{p: p} }

// Run follows the node until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	for {
		changed := k.p.Changed()
		v := k.p.View()
		if term, due := k.next(v, k.p.Serving(v)); due {
			k.p.Announce(term)
		}

		if !await.Receive(ctx, changed) {
			return
		}
	}
}

// next takes the node's state, and returns the term that it has to announce, if any.
func (k *Keeper) next(v *topology.View, serving bool) (term uint32, due bool) {
	k.mostMembers = max(k.mostMembers, v.Len())
	for _, m := range v.Members() {
		if m.ID != k.p.Self {
			k.highest = max(k.highest, m.Term)
		}
	}

	owner := v.OwnerMember(0)
	if !serving || (owner == nil) || (owner.ID != k.p.Self) || (owner.Term > k.highest) {
		return 0, false
	}

	// A node that has lost several members at once is more likely cut off than they are dead, and must not outrank the
	// owner that they have kept. Of two nodes, neither can tell. And a node that has never met one has no rival.
	if (v.Len() == 1) && (k.mostMembers != 2) {
		return 0, false
	}

	return k.highest + 1, true
}
