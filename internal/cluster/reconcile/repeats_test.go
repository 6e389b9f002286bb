package reconcile

import (
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Process 2 stands in for a file, and gives the slot to process 3 at 20,000. Then the two are cut apart until 60,000.
func TestChangesThatCameWithAHandoverCountOnlyOnce(t *testing.T) {
	edited := []engine.Change{{Fingerprint: 7, At: 40_000, Written: 40_000}}

	for _, tc := range []struct {
		name string
		edit func(taker, giver *Branch)
		want string // which of the keys 7 and 8 the taker keeps
	}{
		{"the taker has fetched the key", func(_, _ *Branch) {}, "78"},
		{"and has edited it", func(taker, _ *Branch) { taker.Changes.Keys = edited }, "78"},
		{"the giver has changed it again", func(_, giver *Branch) { giver.Changes.Keys = setAt(7, 50_000) }, "-8"},
		{"the taker's log does not have it", func(taker, _ *Branch) { taker.Changes.Keys = nil }, "-8"},
		{"the handover has never arrived", func(taker, _ *Branch) { taker.Handovers = nil }, "-8"},
	} {
		file := Branch{History: History{Born: 1, Terms: []Term{{1, 5}}}.LeftOver(5000), Entries: 9}
		giver := Branch{History: History{Born: 1, Terms: []Term{{1, 5}, {2, 3}}}, Entries: 9, Live: true}
		giver.History = giver.HandedOver(Handover{Term: Term{1, 5}, At: 5000}).HandedOver(Handover{Term: Term{2, 3}, At: 20_000})
		giver.Changes.Keys = setAt(7, 15_000)

		merged, _ := Merge(20_000, []Branch{giver, file}, nil)
		taker := Branch{History: merged.HeldBy(Term{3, 1}), Entries: 9, Live: true, Changes: giver.Changes}
		giver.History = giver.HeldBy(Term{2, 4})
		tc.edit(&taker, &giver)

		_, results := Merge(60_000, []Branch{taker, giver}, nil)
		if got := keysLeft(results[0]); got != tc.want {
			t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
		}
	}
}
