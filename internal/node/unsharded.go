package node

import (
	"fmt"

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
			Serving: func(v *topology.View) bool { return n.barrier.AllAgree(v.Hash()) && n.eng.Serving(0) },
			Changed: n.barrier.Changed,
			Announce: func(term uint32) {
				if err := n.announce(func(m *topology.Member) { m.Term = term }); err != nil {
					n.log.Debug("the new term has not reached the members yet", "error", err)
				}
			},
		})
		r.Hook(service.Hooks{Run: func() { keeper.Run(n.ctx) }})
	})
}
