package reconcile

import (
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestOwnerGivesWayOnlyToKeptCopiesThatWereWhole(t *testing.T) {
	const (
		frozen, tookOver, overflowed, now = 100_000, 105_000, 120_000, 130_000
		unsent, changedMeanwhile, quiet   = 1, 2, 3
	)

	for name, c := range map[string]struct {
		change   func(owner, copies *Branch)
		givesWay bool
	}{
		"whole copies":            {func(_, _ *Branch) {}, true},
		"copies that lacked keys": {func(_, copies *Branch) { copies.Missed.Whole = false }, false},
		"copies that fade":        {func(_, copies *Branch) { copies.Gaps[0].Due = now + 1 }, false},
		"an unknown lag":          {func(_, copies *Branch) { copies.Missed = nil }, false},
		"a log that lists all":    {func(_, copies *Branch) { copies.Changes.Unlisted = 0 }, false},
		"an overflow at both":     {func(owner, _ *Branch) { owner.Changes.Unlisted = overflowed }, false},
	} {
		term := Term{Process: 1, Ask: 1}
		owner := Branch{History: History{Born: 1, Terms: []Term{term}}, Entries: 1000}
		owner.Changes = engine.Changes{Unlisted: frozen - 1, Keys: []engine.Change{
			{Fingerprint: quiet, At: frozen - 1}, // the copies have got this change
			{Fingerprint: changedMeanwhile, At: frozen + 1},
		}}

		history := Copies(term, tookOver)
		copies := Branch{History: *history.KeepingCopies(), Entries: 5000, Live: true}
		copies.Changes.Unlisted = overflowed
		copies.Missed = &Missed{Since: frozen, Keys: KeySet{Words: []uint32{unsent}}, Whole: true}
		c.change(&owner, &copies)

		merged, results := Merge(now, []Branch{owner, copies}, nil)
		if results[0].Rules.Has(RuleOutrun) != c.givesWay {
			t.Errorf("%s: want the owner to give way: %v; its result is %+v", name, c.givesWay, results[0])
		}
		if !c.givesWay {
			continue
		}

		kept := &results[1]
		if !results[0].Drop || kept.Drop || kept.Unsure || (len(merged.Gaps) > 0) {
			t.Errorf("%s: want only the copies to stay, and nothing to fade: %+v, with the gaps %+v", name, results, merged.Gaps)
		}
		if !kept.Rejects(0, unsent) || !kept.Rejects(0, changedMeanwhile) || kept.Rejects(0, quiet) {
			t.Errorf("%s: want the copies to lose just the two keys whose changes they lack: %+v", name, kept.Filter)
		}
	}
}
