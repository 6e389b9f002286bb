package node

import (
	"fmt"
	"math"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/primacy"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

var errUnshardedGroup = fmt.Errorf("%w: a group spreads its loads over the nodes by their keys, and with placement unsharded one node has all keys; "+
	"use the SDK's typed caches, or a sharded cluster", errs.ErrConfig)

// openPrimacy keeps the keys of an unsharded cluster with the node that has taken them over last.
func (n wiring) openPrimacy() service.Service {
	return service.Func(func(r *service.Registry) {
		if !n.o.Unsharded() {
			return
		}

		keeper := primacy.New(primacy.Parts{
			Self:    n.id,
			View:    n.View,
			State:   n.primacyState,
			Changed: n.barrier.Changed,
			Announce: func(rank primacy.Rank) {
				err := n.announce(func(m *topology.Member) {
					m.Term = rank.Term
					m.MemoryMiB = rank.MemoryMiB
				})
				if err != nil {
					n.log.Debug("the new rank has not reached the members yet", "error", err)
				}
			},
		})
		r.Hook(service.Hooks{Run: func() { keeper.Run(n.ctx) }})
	})
}

func (n wiring) primacyState(v *topology.View) primacy.State {
	state := primacy.State{Serving: n.barrier.AllAgree(v.Hash()) && n.eng.Serving(0), InMinority: n.lacksMajority(), MemoryMiB: n.rankedMemory()}

	_, absent := n.absent.Read()
	for _, e := range absent {
		if e.MayBeServing(n.clock.Now()) {
			state.SilentTerm = max(state.SilentTerm, e.Member.Term)
		}
	}
	state.Written = (state.SilentTerm > 0) && (n.eng.ListedIn(0) > 0)

	return state
}

// rankedMemory is topology.Member.MemoryMiB.
func (n *Node) rankedMemory() uint32 {
	if !n.o.Unsharded() {
		return 0
	}

	return uint32(min(n.eng.MaxBytes()>>20, math.MaxUint32))
}
