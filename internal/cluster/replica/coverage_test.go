package replica

import (
	"math/rand/v2"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

// holdersOf counts the holders of one slot, by the definition.
func holdersOf(p *plan, slot uint16, full []handoff.Set) (n int) {
	for place, i := range p.slots[slot] {
		if (place != interimPlace) && (i != 0) && full[i-1].Has(slot) {
			n++
		}
	}

	return n
}

func TestSetsCountHoldersAsSingleSlotsDo(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	results := map[int]int{}

	for range 500 {
		p := &plan{targets: []*target{nil, {}, {}, {}}}
		p.receivers = p.targets[1:]
		full := make([]handoff.Set, len(p.receivers))

		var served handoff.Set
		for range r.IntN(4) {
			slot := uint16(r.IntN(handoff.MaxSlots))
			order := r.Perm(len(p.receivers))
			p.slots[slot] = holders{uint16(order[0] + 1), uint16(order[1] + 1), uint16(r.IntN(len(p.targets)))}
			p.some.Add(slot)
			served.Add(slot)

			for i := range full {
				if r.IntN(5) > 0 {
					full[i].Add(slot)
				}
			}
		}

		want := 0
		if !served.Empty() {
			want = 2
		}
		for slot := range served.All() {
			want = min(want, holdersOf(p, slot, full))
		}

		var c coverage
		sets := p.placeSets()
		for i := range full {
			c.add(&full[i], &sets.planned[i])
		}
		if got := c.fewest(&served); got != want {
			t.Fatalf("%d holders, want %d", got, want)
		}
		results[want]++
	}

	if len(results) != 3 {
		t.Errorf("not every result was tried: %v", results)
	}
}
