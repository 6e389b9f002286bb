package node

import (
	"context"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node/purge"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// openPurges connects the node with package purge, which deletes by prefix.
func (n *Node) openPurges() {
	n.purges = purge.New(n.ctx, purge.Options{ID: n.id, Engine: n.eng, View: n.View, Features: n.Features, Record: n.Record,
		Call: func(ctx context.Context, to *topology.Member, command []byte) (resp.Value, error) {
			return n.conns.CallAt(ctx, peer.Messages, to.ID, to.Addr(), command)
		},
		Purging:        func(p engine.Prefix) func() { return n.protect.Purging(p) },
		CopiesCaughtUp: func(ctx context.Context) bool { return n.copies.streams == nil || n.copies.streams.CaughtUp(ctx) },
		NearCaches: func() bool {
			tracking, _, _, _ := n.track.Figures()
			return tracking > 0 || n.hotspots.Announces()
		},
	})
	n.control.Extend(purge.Topic, n.purges.Answer)
}
