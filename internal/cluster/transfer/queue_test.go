package transfer

import (
	"context"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestKeyThatIsOutdatedAtOneSourceComesFromTheNextAtOnce(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.set("k", "v", 0)
		p.giver.SetServing(p.slot, false)
		p.giver.Export(p.slot, p.to)
		p.taker.paused.Store(true)

		// The one giver stands for both sources, so it must not forget the key.
		p.taker.o.Send = func(_ context.Context, _ handoff.Peer, _ bool, args [][]byte, _ *resp.Space) (resp.Value, error) {
			return p.serve(p.to.Peer, args), nil
		}

		outdated := reconcile.Filter{Changed: map[uint32]bool{engine.Fingerprint([]byte("k")): true}}
		p.taker.Import(p.slot, handoff.Import{From: p.from, Filter: outdated})
		p.taker.Import(p.slot, handoff.Import{From: p.from})
		p.taker.SetServing(p.slot, true)

		p.want("k", "v")
	})
}
