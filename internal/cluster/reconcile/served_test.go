package reconcile

import (
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// An old branch of process 1 meets a young one, in which key 7 was deleted.
func TestTwinKeptWhatOneSideOfASplitHadDeleted(t *testing.T) {
	for _, tc := range []struct {
		name      string
		edit      func(old, young *Branch)
		key, slot bool // what the twin is told again
	}{
		{"both sides served", func(_, _ *Branch) {}, true, false},
		{"the log overflowed", func(_, y *Branch) { y.Changes.Unlisted = 70 }, true, true},
		{"a flush", func(_, y *Branch) { y.Changes.Flushed = 70 }, true, true},
		{"nothing was changed", func(_, y *Branch) { y.Changes.Keys = nil }, false, false},
		{"the old one was in a file meanwhile", func(o, _ *Branch) { o.Stored = true }, false, false},
		{"it is withheld", func(o, _ *Branch) { o.History = o.Resumed(3, 40, 90) }, false, false},
		{"it is a new node's", func(o, _ *Branch) { o.Brought.ID = 5 }, false, false},
	} {
		both := []Branch{
			{History: History{Born: 1, Terms: []Term{{1, 5}}}, Entries: 9},
			{History: History{Born: 50, Terms: []Term{{2, 5}}, Gaps: []Gap{{Holder: Term{1, 4}, At: 50}}}, Entries: 2,
				Changes: engine.Changes{Keys: []engine.Change{{Fingerprint: 7, At: 60}}}},
		}
		tc.edit(&both[0], &both[1])
		_, results := Merge(100, both, nil)
		if key, slot := results[0].ServedOld(7), results[0].ServedOldValues(); key != tc.key || slot != tc.slot {
			t.Errorf("%s: the key is invalidated: %v, the slot ages: %v", tc.name, key, slot)
		}
		if results[1].Served {
			t.Errorf("%s: the young branch has missed nothing", tc.name)
		}
	}
}

// The owner, process 1, was cut off. Its kept copies have served meanwhile, with a log that overflowed.
func TestKeptCopiesFadeAfterASplitIfATwinsValuesCannotBeToldFromThem(t *testing.T) {
	for _, tc := range []struct {
		name  string
		edit  func(owner, copies *Branch)
		fades bool
	}{
		{"a linked cluster", func(_, _ *Branch) {}, true},
		{"no link", func(_, c *Branch) { c.Linked = false }, false},
		{"a complete log", func(_, c *Branch) { c.Changes.Unlisted = 0 }, false},
		{"the owner had stopped among its members", func(o, _ *Branch) {
			o.Stored = true
			o.Roster = &Roster{Last: Stop{Process: 1, Quiet: true}}
		}, false},
	} {
		copies := Copies(Term{1, 4}, 50)
		both := []Branch{
			{History: History{Born: 1, Terms: []Term{{1, 5}}}}, // without entries, which would fade for the overflow alone
			{History: *copies.KeepingCopies(), Entries: 2, Linked: true, Changes: engine.Changes{Unlisted: 60}},
		}
		tc.edit(&both[0], &both[1])

		h, _ := Merge(100, both, nil)
		if _, fades := h.KeepingCopies().Fade(); fades != tc.fades {
			t.Errorf("%s: the slot fades: %v, want %v", tc.name, fades, tc.fades)
		}
	}
}
