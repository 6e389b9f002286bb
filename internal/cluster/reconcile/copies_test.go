package reconcile

import (
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// threeSides is the owner of a slot, process 1; its copies, which process 2 has served since 3000 and which have
// all faded; and copies of those, which process 3 has served since 5000, and of which key 7 was renewed.
func threeSides() []Branch {
	sides := []Branch{
		{History: History{Born: 1, Terms: []Term{{1, 5}}}, Entries: 9},
		{History: Copies(Term{1, 4}, 3000).HeldBy(Term{2, 5}), Missed: &Missed{Since: 8000}},
		{History: Copies(Term{2, 4}, 5000).HeldBy(Term{3, 5}), Entries: 9, Missed: &Missed{Since: 8000}},
	}
	sides[2].Changes.Renewals = []engine.Renewal{{Fingerprint: 7, At: 6000, Deadline: 20_000}}

	return sides
}

func TestRenewedCopyOfACopyUndidAWriteOfTheFirstOwner(t *testing.T) {
	for _, tc := range []struct {
		name      string
		missed    uint32 // the key whose write never reached process 2
		rewritten bool   // process 2 has written key 7 since
		want      string // who keeps the keys 7 and 8: the first owner, and then process 3
	}{
		{"the write was missed", 7, false, "78 --"},
		{"a write of another key was", 8, false, "-8 7-"},
		{"the copy is of a later write", 7, true, "-8 7-"},
	} {
		sides := threeSides()
		sides[0].Changes.Keys = setAt(tc.missed, 2000)
		sides[1].Missed.Keys.Words = []uint32{tc.missed}
		if tc.rewritten {
			sides[1].Changes.Keys = setAt(7, 4500)
		}

		_, results := Merge(9000, sides, nil)
		if got := keysLeft(results[0]) + " " + keysLeft(results[2]); got != tc.want {
			t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestCopiesOfFadedCopiesPassedForOriginals(t *testing.T) {
	h, _ := Merge(9000, threeSides()[1:], nil)
	if g, ok := h.CopiedFrom(); !ok || g.Holder.Process != 1 {
		t.Errorf("the gaps are %+v, want copies of process 1", h.Gaps)
	}

	unused := threeSides()[1:]
	unused[1].Changes = engine.Changes{}
	if h, _ := Merge(9000, unused, nil); h.HasCopies() {
		t.Errorf("no copy stays, but the gaps are %+v", h.Gaps)
	}
}
