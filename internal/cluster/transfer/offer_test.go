package transfer

import (
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

func TestOfferedExportChangesHandsAtTheFirstQuestion(t *testing.T) {
	for _, ended := range []bool{false, true} {
		within(t, func(t *testing.T, p *pair) {
			first := export(peer(7, 1), 3)
			p.set("k", "v", 0)
			p.giver.SetServing(p.slot, false)
			p.giver.Retain(p.slot, first)

			if !p.giver.Offer(p.slot, p.to) || !p.giver.exported(p.slot, first) {
				t.Fatal("want an offer that leaves the export to its first taker")
			}

			want := "v"
			if ended {
				p.giver.Export(p.slot, handoff.Export{})
				p.giver.Export(p.slot, first)
				want = ""
			}

			p.taker.Import(p.slot, handoff.Import{From: p.from})
			p.taker.SetServing(p.slot, true)
			p.want("k", want)
			if p.giver.exported(p.slot, first) != ended {
				t.Errorf("ended: %v; the export has gone to the wrong taker", ended)
			}
		})
	}
}

func TestOfferOutlastsLaterAgreements(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.set("k", "v", 0)
		p.giver.SetServing(p.slot, false)
		p.giver.Retain(p.slot, export(peer(7, 1), 3))

		p.giver.Offer(p.slot, p.to)
		p.giver.Offer(p.slot, export(p.to.Peer, p.to.Ask+1))
		p.giver.Offer(p.slot, export(peer(8, 1), 1))

		p.taker.Import(p.slot, handoff.Import{From: p.from})
		p.taker.SetServing(p.slot, true)
		p.want("k", "v")
	})
}

func TestOfferAdmitsOnlyItsLatestProcessesFromTheirFirstAsk(t *testing.T) {
	const first = 5

	var o offer
	for i := range byte(maxOfferees + 1) {
		o = o.with(export(peer(i, 1), first))
		o = o.with(export(peer(i, 1), first+2))
	}

	for asked, want := range map[handoff.Export]bool{
		export(peer(0, 1), first):   false,
		export(peer(1, 1), first):   true,
		export(peer(1, 1), first+2): true,
		export(peer(1, 1), first-1): false,
		export(peer(1, 2), first):   false,
	} {
		if o.admits(asked) != want {
			t.Errorf("%v: want admitted: %v", asked, want)
		}
	}
}
