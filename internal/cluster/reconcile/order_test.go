package reconcile

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

func sample6() *Inventory {
	r := sample2()
	r.Parts[0].After, r.Parts[0].Filed = []uint64{7}, Filed{&Ending{8, []uint64{9}}, 999}
	r.Roster.Open[0].Carrier = 4
	return r
}

func TestFormat6(t *testing.T) {
	encoded, before := sample6().Encode(), sample2().Encode()
	if got := fmt.Sprintf("%x", encoded); got != fmt.Sprintf("%x", before)+"0601010701010801090000030004" {
		t.Errorf("written as %s", got[2*len(before):])
	}
	if r, err := Decode(append(encoded, "later"...)); err != nil || !reflect.DeepEqual(r, sample6()) {
		t.Errorf("read as %+v, %v", r, err)
	}
}

// kept returns which of the keys 7 and 8 a result lets stay.
func kept(f Result) (keys string) {
	for _, key := range []uint32{7, 8} {
		if !f.Drop && !f.Rejects(0, key) {
			keys += fmt.Sprint(key)
		}
	}
	return keys
}

// TestOldChangesRemovedLaterWrites: process 10 stopped at 500 beside its member 20, and has changed key 7.
// Its file is served again, and meets another file whose times say nothing.
func TestOldChangesRemovedLaterWrites(t *testing.T) {
	standIn := func(b, _ *Branch) { b.Terms, b.Gaps = []Term{Final(20)}, []Gap{{Holder: Term{10, 1}, At: 100}} }
	mixed := func(written int64) func(_, _ *Branch) {
		return func(b, o *Branch) {
			standIn(b, o)
			b.Gaps[0].Due, b.Restored = 9000, 0
			b.Changes.Keys = []engine.Change{{Fingerprint: 7, At: written, Written: written, Blind: true}}
		}
	}
	for _, tc := range []struct {
		name string
		edit func(ours, other *Branch)
		want string
	}{
		{"nothing tells the order", func(_, _ *Branch) {}, "8"},
		{"ours was opened in its place", standIn, "78"},
		{"by a member whose term is forgotten", func(b, o *Branch) {
			standIn(b, o)
			for process := range uint64(2 * MaxTerms) {
				b.History = b.HeldBy(Term{20 + process, 1})
			}
		}, "78"},
		{"by a stranger to it", func(b, o *Branch) {
			standIn(b, o)
			b.Terms, b.Born = []Term{Final(30)}, 100
		}, "8"},
		{"then the times tell, though the file has brought no entries", func(b, o *Branch) {
			standIn(b, o)
			b.Terms, b.Born = []Term{Final(30)}, 450
		}, "78"},
		{"ours was born after its end", func(b, _ *Branch) { b.After = []uint64{10} }, "78"},
		{"after the end of its member", func(b, _ *Branch) { b.After = []uint64{20} }, "78"},
		{"which it had suspected", func(b, o *Branch) {
			b.After, o.Filed.Ending = []uint64{20}, (&Roster{Last: Stop{Process: 10, Members: []uint64{20}}}).Ending()
		}, "8"},
		{"but for another member", func(b, o *Branch) {
			b.After, o.Filed.Ending = []uint64{20}, (&Roster{Last: Stop{Process: 10, Members: []uint64{20, 30}}, Reached: []uint64{20}}).Ending()
		}, "78"},
		{"changes since its return count", func(b, o *Branch) {
			b.After, o.Changes.Keys = []uint64{10}, append(o.Changes.Keys, engine.Change{Fingerprint: 8, At: 501})
		}, "7"},
		{"ours has older entries, and a write after the takeover", mixed(101), "78"},
		{"the same against changes that are not listed", func(b, o *Branch) {
			mixed(101)(b, o)
			b.Gaps[0].Withheld, o.Changes = true, engine.Changes{Unlisted: 400}
		}, "7"},
		{"or one before", mixed(99), "8"},
		{"a counter that began while they were withheld", func(b, o *Branch) {
			mixed(101)(b, o)
			b.Restored, b.Gaps[0].Withheld, b.Changes.Keys[0].Blind = 900, true, false
		}, "78"},
	} {
		both := []Branch{
			{History: History{Born: 50, Restored: 900}, Entries: 2, Stored: true},
			{History: History{Born: 1, Terms: []Term{Final(10), {11, 1}}, Filed: Filed{&Ending{10, []uint64{20}}, 500}}, Entries: 2, Live: true,
				Changes: engine.Changes{Keys: []engine.Change{{Fingerprint: 7, At: 400}}}},
		}
		tc.edit(&both[0], &both[1])
		if _, results := Merge(1000, both, nil); kept(results[0]) != tc.want {
			t.Errorf("%s: %q stay, want %q", tc.name, kept(results[0]), tc.want)
		}
	}
}

func TestMergeKeepsOnlyTheOrderThatHoldsForAll(t *testing.T) {
	ending := &Ending{Process: 10}
	both := []Branch{
		{History: History{Born: 1, After: []uint64{1, 2}, Filed: Filed{ending, 500}}, Entries: 2, Changes: engine.Changes{Unlisted: 1}},
		{History: History{Born: 50, After: []uint64{2, 3}}, Entries: 2, Changes: engine.Changes{Keys: []engine.Change{{At: 300}}}},
	}
	if h, _ := Merge(1000, both, nil); !slices.Equal(h.After, []uint64{2}) || h.Filed != (Filed{ending, 299}) {
		t.Errorf("after %v, filed %+v", h.After, h.Filed)
	}
	both[0].Changes.Unlisted = 400
	if h, _ := Merge(1000, both, nil); h.Filed != (Filed{}) {
		t.Errorf("the oldest change is from no file, but %+v", h.Filed)
	}
}

// TestDeleteAfterATrialPassedForPrivate: the later trial of another node must not cover it.
func TestDeleteAfterATrialPassedForPrivate(t *testing.T) {
	both := []Branch{
		{History: History{Private: 100}, Changes: engine.Changes{Keys: []engine.Change{{Fingerprint: 7, At: 200}}}},
		{History: History{Private: 300}, Changes: engine.Changes{Keys: []engine.Change{{Fingerprint: 8, At: 250}}}},
	}
	if h, _ := Merge(1000, both, nil); h.Private != 199 {
		t.Errorf("private until %d", h.Private)
	}
}

// TestChangesOfTwoFilesRemovedLaterWrites: their times are interleaved, and ours was born after both stops.
func TestChangesOfTwoFilesRemovedLaterWrites(t *testing.T) {
	file := func(process uint64, key uint32, at int64) Branch {
		return Branch{History: History{Born: 1, Filed: Filed{&Ending{Process: process}, 500}}, Entries: 2,
			Changes: engine.Changes{Keys: []engine.Change{{Fingerprint: key, At: at}}}}
	}
	files := []Branch{file(10, 7, 100), file(20, 8, 200)}
	h, _ := Merge(600, files, nil)
	merged := Branch{History: h, Changes: engine.Changes{Keys: slices.Concat(files[0].Changes.Keys, files[1].Changes.Keys)}}
	for want, after := range map[string][]uint64{"78": {10, 20}, "7": {10}, "": {30}} {
		ours := Branch{History: History{Born: 50, Restored: 900, After: after}, Entries: 2, Stored: true}
		if _, results := Merge(1000, []Branch{ours, merged}, nil); kept(results[0]) != want {
			t.Errorf("born after %v: %q stay, want %q", after, kept(results[0]), want)
		}
	}
}

// TestSuspicionOfAThirdRemovedLaterWrites: process 10 stopped while it suspected 30. Its clock was set back since.
func TestSuspicionOfAThirdRemovedLaterWrites(t *testing.T) {
	for holder, want := range map[uint64]string{20: "78", 30: "8"} {
		standIn := Branch{History: History{Born: 100, Terms: []Term{{holder, 1}, {40, 1}}, Gaps: []Gap{{Holder: Term{10, 1}, At: 100, Successor: holder}}}, Entries: 2}
		file := Branch{History: History{Born: 1}, Stored: true, Changes: engine.Changes{Keys: setAt(7, 400)},
			Roster: &Roster{Last: Stop{Process: 10, Members: []uint64{20, 30, 40}}, Reached: []uint64{20, 40}}}
		if _, results := Merge(1000, []Branch{standIn, file}, nil); kept(results[0]) != want {
			t.Errorf("opened by %d: %q stay, want %q", holder, kept(results[0]), want)
		}
	}
}

// TestLaterWritesWereWithheldWithAFile: its clock was set back, so that it seems to end after them.
func TestLaterWritesWereWithheldWithAFile(t *testing.T) {
	for after, want := range map[uint64]int64{10: 400, 30: 501} {
		ours := Branch{History: History{Born: 100, After: []uint64{after}}, Entries: 2, Changes: engine.Changes{Keys: append(setAt(7, 400), setAt(8, 600)...)}}
		file := Branch{History: History{Born: 1, Restored: 700, Filed: Filed{&Ending{Process: 10}, 500}}.Resumed(10, 500, 700), Entries: 2}
		file.Changes.Keys = setAt(7, 450)
		branches := []Branch{ours, file}
		h, results := Merge(1000, branches, nil)
		if h.Withheld(1000) != want || branches[1].Changes.Keys[0].Written >= want {
			t.Errorf("born after %d: %+v with %+v", after, h, branches[1].Changes)
		}
		redated := engine.Change{Fingerprint: 7, At: 501, Written: 400, Blind: true}
		if after == 10 && (!results[0].Retimed || branches[0].Changes.Keys[0] != redated) {
			t.Errorf("the log gets %+v", branches[0].Changes)
		}
	}
}

// Processes 10, 20 and 30 have saved one after the other, and each had taken the slot over from the one before.
func TestACrashBeforeTheFirstOfSeveralSavesWithholdsNoLaterFile(t *testing.T) {
	const crashed = 5

	file := func(process uint64, gap Gap, members ...uint64) Branch {
		b := Branch{Entries: 2, Stored: true, Roster: &Roster{Last: Stop{Process: process, Members: members, Quiet: true}}}
		b.Born = gap.At
		b.Restored = 9000
		b.Terms = []Term{Final(process)}
		b.Gaps = []Gap{gap}

		return b
	}

	for name, c := range map[string]struct {
		membersOfSecond []uint64
		doubted         bool
	}{
		"each was a member of the one before": {membersOfSecond: []uint64{30}},
		"the last was apart from the second":  {doubted: true},
	} {
		first := file(10, Gap{Holder: Term{crashed, 1}, At: 100, Successor: 10}, 20)
		second := file(20, Gap{Holder: Term{10, 1}, At: 5000, Copied: true, Successor: 20}, c.membersOfSecond...)
		last := file(30, Gap{Holder: Term{20, 1}, At: 7000, Copied: true, Successor: 30})
		last.Changes.Keys = setAt(7, 8000)

		h, _ := Merge(10_000, []Branch{first, second, last}, nil)
		if doubted := h.Gaps[h.gapOf(crashed)].Due != 0; doubted != c.doubted {
			t.Errorf("%s: the crash puts entries in doubt: %v; want %v", name, doubted, c.doubted)
		}
	}
}

// TestDeleteInAFileMissedOlderEntries: process 10 has deleted key 7. Ours waits for its file with entries from
// an earlier one, which seem later because their clock was set back.
func TestDeleteInAFileMissedOlderEntries(t *testing.T) {
	ours := Branch{History: History{Born: 500, Restored: 900, Gaps: []Gap{{Holder: Term{10, 1}, At: 600, Due: 9000, Withheld: true}}}, Entries: 2}
	file := Branch{History: History{Born: 100, Restored: 950, Terms: []Term{Final(10)}}, Stored: true,
		Changes: engine.Changes{Keys: []engine.Change{{Fingerprint: 7, At: 200}}}}
	if _, results := Merge(1000, []Branch{ours, file}, nil); kept(results[0]) != "8" {
		t.Errorf("%q stay", kept(results[0]))
	}
}

// TestFileRemovedWhatWasMadeOfItsCopies: process 10 stopped while it suspected 30. A client has changed the copy
// of key 7 since, and an older file has joined the branch.
func TestFileRemovedWhatWasMadeOfItsCopies(t *testing.T) {
	for successor, want := range map[uint64]string{20: "78", 30: "8"} {
		gap := Gap{Holder: Term{10, 1}, At: 500, Due: 9000, Copied: true, Mixed: true, Withheld: true, Successor: successor}
		ours := Branch{History: History{Born: 1, Gaps: []Gap{gap}}, Entries: 2,
			Changes: engine.Changes{Keys: []engine.Change{{Fingerprint: 7, At: 600, Written: 600}}}}
		file := Branch{History: History{Born: 100, Terms: []Term{Final(10)}}, Stored: true, Changes: engine.Changes{Keys: setAt(7, 400)},
			Roster: &Roster{Last: Stop{Process: 10, Members: []uint64{20, 30}}, Reached: []uint64{20}}}
		if _, results := Merge(1000, []Branch{ours, file}, nil); kept(results[0]) != want {
			t.Errorf("opened by %d: %q stay, want %q", successor, kept(results[0]), want)
		}
	}
}
