package handoff

import (
	"testing"
)

// Node 1 has crashed with what would verify the slot. While a file is awaited, any new member has all asked again.
func TestWaitingSeemedToHelpAgainWheneverTheMembersChanged(t *testing.T) {
	w := newWorld(3, 1)
	b := w.barriers[0]
	w.adopt(0, targets([]int{0}, []int{0}))

	crashed := Peer{nodeID(1), 1}
	withholdFor(b, crashed.Process())
	b.farewells = []Farewell{{Members: []Parted{{Peer: crashed}}}}

	expect := func(when string, back bool) {
		t.Helper()

		if _, awaited := b.Withheld(); len(awaited) != 1 || awaited[0].Back != back {
			t.Fatalf("%s: %+v, want one with Back %v", when, awaited, back)
		}
	}
	expect("while it is away", false)

	asks := b.Adopt(targetsWith([]uint64{1, 2, 1}, []int{0, 1}, []int{0}))
	expect("before it has answered", false)

	b.Answered(asks[0], Answer{Agreed: true})
	expect("once it has answered", true)

	b.Adopt(targetsWith([]uint64{1, 2, 1}, []int{0, 1, 2}, []int{0}))
	expect("while another node joins", true)

	b.Adopt(targetsWith([]uint64{1, 3, 1}, []int{0, 1, 2}, []int{0}))
	expect("when it starts again, maybe with its old directory", false)
}
