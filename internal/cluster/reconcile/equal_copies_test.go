package reconcile

import (
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestLocalCopiesLoseOnlyWhatMayDifferFromTheirOriginal(t *testing.T) {
	const frozen, tookOver, now = 100_000, 105_000, 130_000
	const (
		unsent = iota + 1
		changedMeanwhile
		renewedThere
		rewrittenHere
		heard
		untouched
	)

	for name, c := range map[string]struct {
		change func(all *[]Branch)
		stay   bool
	}{
		"the owner names what they lack": {func(*[]Branch) {}, true},
		"it has stood still":             {func(all *[]Branch) { (*all)[0].Gaps = []Gap{{Since: frozen, At: now, Due: 2 * now}} }, true},
		"copies elsewhere":               {func(all *[]Branch) { (*all)[1].Local = false }, false},
		"an unknown lag":                 {func(all *[]Branch) { (*all)[1].Missed = nil }, false},
		"a coarse lag":                   {func(all *[]Branch) { (*all)[1].Missed.Keys = AllKeys() }, false},
		"an unlisted change there":       {func(all *[]Branch) { (*all)[0].Changes.Unlisted = frozen + 1 }, false},
		"an owner without entries":       {func(all *[]Branch) { (*all)[0].Entries = 0 }, false},
		"a third branch":                 {func(all *[]Branch) { *all = append(*all, Branch{Entries: 1}) }, false},
	} {
		term := Term{Process: 1, Ask: 1}
		owner := Branch{History: History{Born: 1, Terms: []Term{term}}, Entries: 1_000_000}
		owner.Changes.Unlisted = frozen - 1
		owner.Changes.Keys = []engine.Change{{Fingerprint: heard, At: frozen - 1}, {Fingerprint: changedMeanwhile, At: frozen + 1}}
		owner.Changes.Renewals = []engine.Renewal{{Fingerprint: renewedThere, At: frozen + 1, Deadline: now + 1}}

		history := Copies(term, tookOver)
		copies := Branch{History: *history.KeepingCopies(), Entries: 1_000_000, Live: true, Local: true}
		copies.Changes.Keys = []engine.Change{{Fingerprint: rewrittenHere, At: now, Written: now, Blind: true}}
		copies.Missed = &Missed{Since: frozen, Keys: KeySet{Words: []uint32{unsent, rewrittenHere}}}

		all := []Branch{owner, copies}
		c.change(&all)
		merged, results := Merge(now, all, nil)

		for key, stays := range map[uint32]bool{unsent: false, changedMeanwhile: false, renewedThere: false, heard: c.stay, untouched: c.stay} {
			if results[1].removes(key) == stays {
				t.Errorf("%s: want key %d to stay: %v; the filter is %+v", name, key, stays, results[1].Filter)
			}
		}
		if c.stay && (results[1].removes(rewrittenHere) || results[0].Drop || (merged.Born != 1) || merged.HasCopies()) {
			t.Errorf("%s: want the new write and the owner's entries, with their age: %+v, %+v", name, results, merged)
		}
	}
}
