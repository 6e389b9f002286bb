package reconcile

import (
	"reflect"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Process 1 has taken a slot from process 2 at time 3000, and has dropped out before it had fetched it. At 9000 it
// meets the reserve, which process 2 has served since 5000.
func TestCopiesLoseOnlyWhatAnUnfinishedOwnerHasChanged(t *testing.T) {
	renewed := func(at, deadline int64) []engine.Renewal {
		return []engine.Renewal{{Fingerprint: 7, At: at, Deadline: deadline}}
	}

	for _, tc := range []struct {
		name string
		edit func(owner, copies *Branch)
		want string // who keeps the keys 7 and 8: the owner, and then the copies
	}{
		{"nothing was changed", func(_, _ *Branch) {}, "78 78"},
		{"the owner has no entry yet", func(o, _ *Branch) { o.Entries = 0 }, "78 78"},
		{"it had finished", func(o, _ *Branch) { o.Unfetched = nil }, "78 --"},
		{"it has written a key", func(o, _ *Branch) { o.Changes.Keys = setAt(7, 3000) }, "78 -8"},
		{"it has deleted one", func(o, _ *Branch) { o.Changes.Keys = []engine.Change{{Fingerprint: 7, At: 8000}} }, "78 -8"},
		{"the giver had written one", func(o, _ *Branch) { o.Changes.Keys = setAt(7, 2999) }, "78 78"},
		{"its merge had rejected one", func(o, _ *Branch) { o.Unfetched[0].Rejected = []uint32{7} }, "78 -8"},
		{"its merge had rejected all but one", func(o, _ *Branch) { o.Unfetched[0].Only = []uint32{7} }, "78 7-"},
		{"and it has written that", func(o, _ *Branch) {
			o.Unfetched[0].Only = []uint32{7}
			o.Changes.Keys = setAt(7, 4000)
		}, "78 --"},
		{"it has renewed one", func(o, _ *Branch) { o.Changes.Renewals = renewed(4000, 20_000) }, "78 -8"},
		{"the copy of that was renewed for longer", func(o, c *Branch) {
			o.Changes.Renewals = renewed(4000, 20_000)
			c.Changes.Renewals = renewed(6000, 22_000)
		}, "-8 78"},
		{"a renewal does not spare a copy that it has deleted", func(o, c *Branch) {
			o.Changes.Keys = []engine.Change{{Fingerprint: 7, At: 4000}}
			c.Changes.Renewals = renewed(6000, 22_000)
		}, "78 -8"},
		{"a later write does", func(o, c *Branch) {
			o.Changes.Keys = setAt(7, 4000)
			c.Changes.Keys = setAt(7, 7000)
		}, "-8 78"},
		{"the giver had stood in for a crashed process, and had written one", func(o, c *Branch) {
			crash := Gap{Holder: Term{9, 1}, At: 1000, Copied: true}
			o.History = o.With(crash)
			c.History = c.With(crash)
			o.Changes.Keys = setAt(7, 2000)
		}, "78 78"},
		{"the giver had been in a warm file, and had written one since", func(o, c *Branch) {
			o.Restored = 1000
			c.Restored = 1000
			o.Changes.Keys = setAt(7, 2000)
		}, "78 78"},
		{"or had made an unlisted change since", func(o, c *Branch) {
			o.Restored = 1000
			c.Restored = 1000
			o.Changes.Unlisted = 2000
		}, "78 78"},
		{"an unclaimed reserve repeats a change of the giver", func(_, c *Branch) { c.Changes.Keys = []engine.Change{{Fingerprint: 7, At: 2000}} }, "78 78"},
		{"or an unlisted one", func(_, c *Branch) { c.Changes.Unlisted = 3100 }, "78 78"},
		{"an early change may be from a third holder", func(_, c *Branch) {
			c.History = c.HeldBy(Term{3, 1})
			c.Changes.Keys = []engine.Change{{Fingerprint: 7, At: 2000}}
		}, "-8 78"},
		{"but not from one that the keeper has passed the reserve to", func(_, c *Branch) {
			c.History = c.HandedOver(Handover{Term: Term{2, 5}, At: 5000}).HeldBy(Term{3, 1})
			c.Changes.Keys = []engine.Change{{Fingerprint: 7, At: 2000}}
		}, "78 78"},
		{"unless other entries have joined it there", func(_, c *Branch) {
			c.History = c.HandedOver(Handover{Term: Term{2, 5}, At: 5000, Mixed: true}).HeldBy(Term{3, 1})
			c.Changes.Keys = []engine.Change{{Fingerprint: 7, At: 2000}}
		}, "-8 78"},
		{"its log is incomplete from before", func(o, _ *Branch) { o.Changes.Unlisted = 2999 }, "78 78"},
		{"its log has overflowed", func(o, _ *Branch) { o.Changes.Unlisted = 3000 }, "78 --"},
		{"it was flushed", func(o, _ *Branch) { o.Changes.Flushed = 2999 }, "78 --"},
		{"a database was", func(o, _ *Branch) { o.Changes.FlushedDBs = []engine.DBFlush{{DB: 1, At: 4000}} }, "78 --"},
		{"a prefix was purged", func(o, _ *Branch) { o.Changes.Purges = []engine.Purge{{At: 4000}} }, "78 --"},
		{"its changes were voided", func(o, _ *Branch) { o.Voided = []Voided{{By: 5, At: 4000}} }, "78 --"},
		{"it comes from a warm file", func(o, _ *Branch) { o.Stored = true }, "78 --"},
		{"it was fetching from another process", func(o, _ *Branch) { o.Unfetched[0].Keeper = 3 }, "78 --"},
		{"the copies are from an earlier term", func(o, _ *Branch) { o.Unfetched[0].Owner.Ask = 5 }, "78 --"},
	} {
		both := unfinishedOwnerAndCopies()
		tc.edit(&both[0], &both[1])

		for turn := range 2 { // the order does not matter
			_, results := Merge(9000, both, nil)
			if got := keysLeft(results[turn]) + " " + keysLeft(results[1-turn]); got != tc.want {
				t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
			}
			slices.Reverse(both)
		}
	}
}

func unfinishedOwnerAndCopies() []Branch {
	copies := Copies(Term{1, 4}, 5000).HeldBy(Term{2, 5})

	return []Branch{
		{History: History{Born: 1, Terms: []Term{{2, 3}, {1, 5}}}, Entries: 9, Unfetched: []Unfetched{{Owner: Term{1, 4}, Keeper: 2, Since: 3000}}},
		{History: *copies.KeepingCopies(), Entries: 9},
	}
}

func TestUnfetchedCopiesGiveWayBesideAThirdBranchWithChanges(t *testing.T) {
	third := Branch{History: History{Born: 3500, Terms: []Term{{3, 1}}}, Changes: engine.Changes{Keys: setAt(7, 4000)}}

	_, results := Merge(9000, append(unfinishedOwnerAndCopies(), third), nil)
	if got := keysLeft(results[1]); got != "--" {
		t.Errorf("the copies keep %q, want none: they lack a change from before they took over", got)
	}
}

func TestUnfetchedCopiesAreAsOldAsTheirEmptyOriginal(t *testing.T) {
	both := unfinishedOwnerAndCopies()
	both[0].Entries = 0

	if h, _ := Merge(9000, both, nil); h.Born != 1 {
		t.Errorf("the merged branch was born at %d, want 1, or earlier changes elsewhere would not count against it", h.Born)
	}
}

func TestReserveOfAProcessThatNeverServedDoesNotGiveWayToItself(t *testing.T) {
	reserve := unfinishedOwnerAndCopies()[1:]
	NeverServedBy(1, reserve)
	h, _ := Merge(9000, reserve, nil)

	h, results := Merge(10_000, []Branch{{History: h.HeldBy(Term{1, 9}), Entries: 9}}, nil)
	if got := keysLeft(results[0]); got != "78" || h.Born != 1 {
		t.Errorf("a later merge keeps %q, born at %d; want both keys, of unknown age", got, h.Born)
	}

	both := unfinishedOwnerAndCopies()
	NeverServedBy(1, both)
	if !both[1].HasCopies() {
		t.Error("the copies have lost their mark beside their original, want them judged by it")
	}
}

// Process 2 has agreed at time 2000 to give a slot to process 1, which never heard of that. Each has taken the other
// for dead at 5000, and they meet at 9000.
func TestReserveOutlastsATakerThatHasOpenedTheSlotWithoutIt(t *testing.T) {
	giver := Term{2, 3}
	empty := Branch{History: History{Born: 5000, Gaps: []Gap{{Holder: giver, At: 5000}}}.HeldBy(Term{1, 9})}
	copies := Branch{History: Copies(giver, 5000).HeldBy(Term{1, 9}), Entries: 9}
	deleted := empty
	deleted.Changes.Keys = []engine.Change{{Fingerprint: 7, At: 6000}}
	heard := Branch{History: History{Born: 1, Terms: []Term{giver, {1, 9}}}}

	for _, tc := range []struct {
		name     string
		taker    Branch
		unlisted int64  // the giver's last change
		want     string // which of the keys 7 and 8 the reserve keeps
	}{
		{"the taker has begun empty", empty, 1000, "78"},
		{"and the giver has seen no change", empty, 0, "78"},
		{"it has deleted a key", deleted, 1000, "-8"},
		{"it has served copies", copies, 1000, "78"},
		{"it had got the agreement, and fetched all entries", heard, 1000, "--"},
	} {
		reserve := unfinishedOwnerAndCopies()[1]
		reserve.Changes.Unlisted = tc.unlisted

		both := []Branch{tc.taker, reserve}
		RestoreUnheardReserves(both)
		_, results := Merge(9000, both, nil)

		if got := keysLeft(results[1]); got != tc.want {
			t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
		}
	}
}

func sample10() *Inventory {
	r := sample9()
	r.Parts[0].Unfetched = []Unfetched{
		{Owner: Term{9, 2}, Keeper: 6, Since: 970, Rejected: []uint32{1, 2}},
		{Owner: Term{9, 3}, Keeper: 7, Since: 970, Only: []uint32{}},
		{Owner: Term{9, 4}, Keeper: 8, Since: 970, Only: []uint32{3}},
	}

	return r
}

func TestFormat10FollowsWhatEarlierReleasesRead(t *testing.T) {
	encoded := sample10().Encode()
	if got, err := Decode(encoded); err != nil || !reflect.DeepEqual(got, sample10()) {
		t.Errorf("read as %+v, %v; want %+v", got, err, sample10())
	}

	if before := sample9().Encode(); !slices.Equal(encoded[:len(before)], before) {
		t.Error("formats 1 to 9 have changed, want only an appendix")
	}
}

func TestUnfetchedMovesWithTheChangesThatItDivides(t *testing.T) {
	r := sample10()
	before := r.Parts[0].Changes.Keys[0].At - r.Parts[0].Unfetched[0].Since

	r.Localize(5000, 5100)
	if got := r.Parts[0].Changes.Keys[0].At - r.Parts[0].Unfetched[0].Since; got != before {
		t.Errorf("a change is %d ms after the import began, want %d", got, before)
	}
}
