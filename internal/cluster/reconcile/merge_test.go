package reconcile

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

const (
	second Stamp = 1_000_000
	merged       = 100 * second

	// Each copy with entries has these keys.
	keys = "ab"
)

// opened returns the History of a process that opens a slot at a stamp, with some copies.
func opened(process uint64, at Stamp, from ...Copy) *changes.History {
	return Merge(meetingOf(changes.Writer{Process: process, Since: at}, from)).History
}

func meetingOf(w changes.Writer, copies []Copy) *Meeting {
	return &Meeting{Writer: w, Copies: copies, FlushWithin: 5 * second,
		Runs: func(uint64) bool { return false }, Cleared: func(changes.Doubt) bool { return false }}
}

func copyOf(h *changes.History, marks Marks) Copy { return Copy{History: h, Entries: 2, Marks: marks} }

// noting returns h after one more change of its owner.
func noting(h *changes.History, at Stamp, key byte, kind changes.Kind) *changes.History {
	h = h.Clone()
	h.Note(h.Writer, at, changes.Record{Key: uint64(key), Kind: kind})

	return h
}

func trimmed(h *changes.History) *changes.History {
	h = h.Clone()
	h.Trim(h.Position())

	return h
}

// staying returns the keys that a Judge spares.
func staying(judge *changes.Judge) (spared string) {
	for _, key := range keys {
		if (judge != nil) && !judge.Verdict(uint64(key), func(changes.Scope) bool { return true }).Outdated {
			spared += string(key)
		}
	}

	return spared
}

// fate is what the doubts of a merged slot do to its entries.
type fate string

const (
	served   fate = ""
	fading   fate = "fade"
	withheld fate = "are withheld"
)

type mergeCase struct {
	name   string
	copies []Copy
	edit   func(*Meeting)
	stay   []string // of each copy
	fate   fate
}

func (tc mergeCase) run(t *testing.T) Outcome {
	t.Helper()

	var before []*changes.History
	for _, c := range tc.copies {
		before = append(before, c.History.Clone())
	}

	m := meetingOf(changes.Writer{Process: 9, Since: merged}, tc.copies)
	if tc.edit != nil {
		tc.edit(m)
	}
	got := Merge(m)

	for i, want := range tc.stay {
		if stay := staying(got.Judges[i]); stay != want {
			t.Errorf("%s: of copy %d the keys %q stay, want %q", tc.name, i, stay, want)
		}
		if !tc.copies[i].History.Equal(before[i]) {
			t.Errorf("%s: the History of copy %d was changed, which other slots share", tc.name, i)
		}
	}
	if f := fateOf(got.History); f != tc.fate {
		t.Errorf("%s: the entries %q, want %q", tc.name, f, tc.fate)
	}
	if _, err := Decode((&Report{Copies: []Copy{{History: got.History}}}).Encode()); err != nil {
		t.Errorf("%s: the result cannot be sent: %v", tc.name, err)
	}

	return got
}

func fateOf(h *changes.History) fate {
	switch f := FadeOf(h, merged); {
	case f.Withheld != 0:
		return withheld
	case f.Due != 0:
		return fading
	}

	return served
}

// first is the History of process 1, which has set both keys long ago.
func first() *changes.History {
	return trimmed(noting(noting(opened(1, second), 2*second, 'a', changes.Set), 2*second, 'b', changes.Set))
}

// after returns that of a process which has got the slot from process 1.
func after(process uint64) *changes.History {
	return opened(process, 10*second, copyOf(first(), Served|Live))
}

func TestAnEntryGoesOnlyForAChangeThatItsCopyHasMissed(t *testing.T) {
	const live = Served | Live
	deletedA := noting(after(2), 20*second, 'a', changes.Changed)
	setA := func(at Stamp) Copy { return copyOf(noting(after(3), at, 'a', changes.Set), live) }
	overflowed := trimmed(noting(after(3), 20*second, 'b', changes.Changed))
	standIn := trimmed(noting(opened(3, 50*second), 60*second, 'a', changes.Set))

	for _, tc := range []mergeCase{
		{name: "a handover", copies: []Copy{copyOf(first(), live)}, stay: []string{"ab"}},
		{name: "a follower that is behind", copies: []Copy{copyOf(after(2), Informed), copyOf(deletedA, live)}, stay: []string{"b", "ab"}},
		{name: "a loan", copies: []Copy{copyOf(first(), Served|Passed|Lent), copyOf(deletedA, live)}, stay: []string{"b", "ab"}},
		{name: "a loan behind a floor", copies: []Copy{copyOf(first(), Served|Passed|Lent), copyOf(overflowed, live)}, stay: []string{"", "ab"}},
		{name: "a copy without entries still judges", copies: []Copy{copyOf(first(), live), {History: deletedA, Marks: live}}, stay: []string{"b", ""}},
		{name: "a split with a later write", copies: []Copy{setA(22 * second), copyOf(deletedA, live)}, stay: []string{"ab", "b"}},
		{name: "a split with changes at once", copies: []Copy{setA(21 * second), copyOf(deletedA, live)}, stay: []string{"b", "b"}},
		{name: "both sides have overflowed", copies: []Copy{copyOf(trimmed(deletedA), live), {History: overflowed, Entries: 3, Marks: live}},
			stay: []string{"", "ab"}, fate: fading},
		{name: "a file is never the side that fades", copies: []Copy{{History: overflowed, Entries: 3, Marks: Served | Stored}, copyOf(trimmed(deletedA), live)},
			stay: []string{"", "ab"}, fate: fading},
		{name: "a stand-in is younger than a file's floor", copies: []Copy{copyOf(first(), Served|Stored), copyOf(standIn, live)}, stay: []string{"", "ab"}},
	} {
		tc.run(t)
	}
}

func TestWhatIsLeftOfAVanishedOwner(t *testing.T) {
	lost := func(m *Meeting) { m.Lost = []changes.Writer{{Process: 2, Since: 10 * second}} }
	also := func(more func(*Meeting)) func(*Meeting) {
		return func(m *Meeting) {
			lost(m)
			more(m)
		}
	}
	fadeCopies := also(func(m *Meeting) { m.FadeCopies = true })
	file := copyOf(first(), Served|Stored)

	for _, tc := range []struct {
		mergeCase
		vanished uint64
		tookOver bool
	}{
		{mergeCase{"its follower takes over", []Copy{copyOf(after(2), Informed)}, lost, []string{"ab"}, served}, 2, true},
		{mergeCase{"or fades", []Copy{copyOf(after(2), Informed)}, fadeCopies, []string{"ab"}, fading}, 2, true},
		{mergeCase{"unless it is sealed", []Copy{copyOf(after(2), Informed|Sealed)}, fadeCopies, []string{"ab"}, served}, 2, false},
		{mergeCase{"a giver that was to follow it", []Copy{copyOf(first(), Served|Passed|Informed)}, lost, []string{"ab"}, served}, 2, true},
		{mergeCase{"a leftover goes", []Copy{copyOf(first(), Served|Passed)}, lost, []string{""}, served}, 2, false},
		{mergeCase{"a file is withheld", []Copy{file}, lost, []string{"ab"}, withheld}, 2, false},
		{mergeCase{"or is shown", []Copy{file}, also(func(m *Meeting) { m.ShowsFiles = true }), []string{"ab"}, fading}, 2, false},
		{mergeCase{"its own file ends the wait", []Copy{file, copyOf(after(2), Served|Stored)}, lost, []string{"ab", "ab"}, served}, 0, false},
		{mergeCase{"an owner has served on", []Copy{copyOf(first(), Served|Live)}, lost, []string{"ab"}, served}, 0, false},
		{mergeCase{"but may have been away", []Copy{copyOf(first(), Served|Live)}, also(func(m *Meeting) { m.Rechecking = true }), []string{"ab"}, fading}, 2, false},
	} {
		if got := tc.run(t); (got.Vanished != tc.vanished) || (got.TookOver != tc.tookOver) {
			t.Errorf("%s: process %d has vanished, and followers took over: %v", tc.name, got.Vanished, got.TookOver)
		}
	}
}

func TestAnUnverifiedFileNeverHidesWhatIsBeingServed(t *testing.T) {
	h := first()
	h.Suspect(changes.Writer{Process: 7, Since: 5 * second}, 5*second, changes.Doubt{Hides: true, Cause: changes.Stop, Of: 1, Due: DueOf(true, merged)})
	file := copyOf(h, Served|Stored)
	verified := func(m *Meeting) { m.Cleared = func(d changes.Doubt) bool { return d.Of == 1 } }

	for _, tc := range []mergeCase{
		{"alone", []Copy{file}, nil, []string{"ab"}, withheld},
		{"verified", []Copy{file}, verified, []string{"ab"}, served},
		{"beside younger entries", []Copy{file, copyOf(opened(2, 50*second), Served|Live)}, nil, []string{"ab", "ab"}, withheld},
		{"beside entries that are as old", []Copy{file, copyOf(after(2), Served|Live)}, nil, []string{"", "ab"}, served},
	} {
		tc.run(t)
	}
}

func TestAFlushOvertakesASlotWhoseGiverHasNotHadIt(t *testing.T) {
	flushed := func(m *Meeting) { m.Flushes = []changes.Removal{{Stamp: merged - second}} }
	hadIt := first()
	hadIt.Flush(hadIt.Writer, merged-2*second, changes.Everything)

	for _, tc := range []mergeCase{
		{"the giver has not had it", []Copy{copyOf(first(), Served|Live)}, flushed, []string{""}, served},
		{"a later write stays", []Copy{copyOf(noting(first(), merged-second, 'a', changes.Set), Served|Live)}, flushed, []string{"a"}, served},
		{"the giver has had it", []Copy{copyOf(hadIt, Served|Live)}, flushed, []string{"ab"}, served},
		{"a follower has no say", []Copy{copyOf(first(), Informed)}, flushed, []string{"ab"}, served},
	} {
		tc.run(t)
	}
}

func TestAPurgeReachesEntriesInDoubt(t *testing.T) {
	purged := func(m *Meeting) {
		m.Lost = []changes.Writer{{Process: 2, Since: 10 * second}}
		m.Purges = []changes.Removal{{Scope: "p:", Stamp: 50 * second}}
	}

	mergeCase{"a file", []Copy{copyOf(first(), Served|Stored)}, purged, []string{""}, withheld}.run(t)
}

func TestFlushOfOneDatabaseSparesOthersAndLaterWrites(t *testing.T) {
	away := noting(first(), 30*second, 'b', changes.Set)
	flushed := after(2)
	flushed.Flush(flushed.Writer, 20*second, "1")

	copies := []Copy{copyOf(away, Served|Live), copyOf(flushed, Served|Live)}
	judge := Merge(meetingOf(changes.Writer{Process: 9, Since: merged}, copies)).Judges[0]

	for _, tc := range []struct {
		db   changes.Scope
		key  uint64
		goes bool
	}{{"1", 'a', true}, {"1", 'b', false}, {"0", 'a', false}} {
		if got := judge.Verdict(tc.key, func(s changes.Scope) bool { return s == tc.db }); got.Outdated != tc.goes {
			t.Errorf("key %c of database %s has the verdict %+v", tc.key, tc.db, got)
		}
	}
}

func TestAFileThatAwaitsAReplacedOwnerPutsNoLiveEntryInDoubt(t *testing.T) {
	follower := copyOf(after(2), Informed)
	live := copyOf(opened(3, 50*second, follower), Served|Live)

	// It has followed the owner a little further.
	h := noting(after(2), 20*second, 'c', changes.Set)
	h.Await(changes.Writer{Process: 2, Since: 20*second + 1})
	h.End(21 * second)
	file := copyOf(h, Stored|Passed)

	for _, tc := range []mergeCase{
		{"followers take over as they are", []Copy{live, file}, nil, []string{"ab", "ab"}, served},
		{"followers fade", []Copy{live, file}, func(m *Meeting) { m.FadeCopies = true }, []string{"ab", ""}, fading},
	} {
		tc.run(t)
	}
}
