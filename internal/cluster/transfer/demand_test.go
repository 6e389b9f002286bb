package transfer

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

func TestBusiestSlotCameLast(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		for slot := range uint16(100) {
			p.giver.Export(100+slot, p.to, false, false)
			p.taker.Import(100+slot, []handoff.Import{p.source()})
		}
		p.set("read", "v", 0)
		p.set("other", "v", 0)
		p.begin()
		p.want("read", "v")

		// The first batch finds out that the slot has only cold keys.
		busy := p.taker.Window(p.slot)
		p.slow(time.Millisecond, time.Second)
		p.taker.SetPaused(false)
		pass(time.Second * 3 / 2)

		p.taker.mu.Lock()
		defer p.taker.mu.Unlock()
		if _, asked := busy.src.left[p.slot]; !asked {
			t.Error("the first batch was not for the slot that a client reads")
		}
	})
}
