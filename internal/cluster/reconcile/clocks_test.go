package reconcile

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

func sample8() *Inventory {
	r := sample7()
	r.Roster.Cluster.Ageless, r.Roster.Departures = true, []Departure{{3, 4, 998}}
	r.Parts[0].Saved = 997
	return r
}

func TestFormat8(t *testing.T) {
	encoded, before := sample8().Encode(), sample7().Encode()
	if got := fmt.Sprintf("%x", encoded); got != fmt.Sprintf("%x", before)+"08010103040507" {
		t.Errorf("written as %s", got[2*len(before):])
	}
	if r, err := Decode(append(encoded, "later"...)); err != nil || !reflect.DeepEqual(r, sample8()) {
		t.Errorf("read as %+v, %v", r, err)
	}
}

// fileOf is the branch that a process has saved at one time among its members, and that was opened at another.
func fileOf(process uint64, saved, restored int64, members ...uint64) Branch {
	r := &Roster{Last: Stop{Process: process, Members: members, Quiet: true}}
	h := History{Born: 1, Terms: []Term{Final(process)}, Saved: saved, Restored: restored, Filed: Filed{r.Ending(), saved}}
	return Branch{History: h.Resumed(process, saved, restored), Entries: 2, Stored: true, Roster: r}
}

func deleteAt(key uint32, at int64) []engine.Change {
	return []engine.Change{{Fingerprint: key, At: at}}
}

// TestSecondFileRemovedLiveWrites: key 7 was written after the first file was saved, and before that came back.
func TestSecondFileRemovedLiveWrites(t *testing.T) {
	for _, blind := range []bool{true, false} {
		live := Branch{History: History{Born: 50_000, Gaps: []Gap{{Holder: Term{30, 1}, At: 50_000}}}, Entries: 1}
		live.Changes.Keys = []engine.Change{{Fingerprint: 7, At: 60_000, Written: 60_000, Blind: blind}}
		h, _ := Merge(90_000, []Branch{live, fileOf(10, 10_000, 90_000)}, nil)
		merged, second := Branch{History: h, Entries: 3, Changes: live.Changes}, fileOf(20, 30_000, 91_000)
		second.Changes.Keys = append(deleteAt(7, 20_000), deleteAt(8, 20_000)...)
		if _, results := Merge(91_000, []Branch{merged, second}, nil); kept(results[0]) != "7" {
			t.Errorf("blind %v: %q stay", blind, kept(results[0]))
		}
	}
}

// TestOldUnlistedChangeCostLaterWrites: key 8 was written before that change, and key 7 long after it.
func TestOldUnlistedChangeCostLaterWrites(t *testing.T) {
	merge := func(theirs int64) (History, Result) {
		ours := Branch{History: History{Born: 5000}, Entries: 2, Changes: engine.Changes{Keys: append(setAt(7, 60_000), setAt(8, 6000)...)}}
		other := Branch{History: History{Born: 1}, Entries: theirs, Changes: engine.Changes{Unlisted: 9000}}
		h, results := Merge(90_000, []Branch{ours, other}, nil)
		return h, results[0]
	}
	if h, f := merge(100); kept(f) != "7" || len(h.Gaps) > 0 {
		t.Errorf("beside a larger branch, %q stay in %+v", kept(f), h)
	}
	h, f := merge(1)
	if fade, _ := h.Fade(); kept(f) != "78" || fade.Before <= 9000 || fade.Before > 60_000 {
		t.Errorf("beside a smaller branch, %q stay in %+v", kept(f), h)
	}
}

// TestFileWithItsClockSetBackOutlastedADelete: its write of key 7 seems later than the delete. The other branch
// also has the file of process 10, which had ended before.
func TestFileWithItsClockSetBackOutlastedADelete(t *testing.T) {
	for deleted, want := range map[int64]string{5000: "78", 20_000: "8"} {
		file := fileOf(20, 90_000, 90_000)
		file.Born, file.Changes.Keys, file.Roster.Last.SeenEnded = 80_000, setAt(7, 89_000), []uint64{10}
		live := fileOf(10, 10_000, 85_000)
		live.Stored, live.Changes.Keys = false, deleteAt(7, deleted)
		if _, results := Merge(91_000, []Branch{file, live}, nil); kept(results[0]) != want {
			t.Errorf("deleted at %d: %q stay, want %q", deleted, kept(results[0]), want)
		}
	}
}

// TestLaterFileOfANodePassedForAnEarlierOne: ours has seen process 10 end, but not its successor 11.
func TestLaterFileOfANodePassedForAnEarlierOne(t *testing.T) {
	ours := fileOf(20, 90_000, 90_000)
	ours.Born, ours.Roster.Last.SeenEnded = 80_000, []uint64{10}
	other := fileOf(11, 30_000, 90_000)
	other.Terms, other.Changes.Keys = []Term{Final(10), Final(11)}, append(deleteAt(7, 20_000), deleteAt(8, 5000)...)
	other.Filed, other.FiledLater = Filed{&Ending{Process: 10}, 10_000}, []Filed{other.Filed}
	if _, results := Merge(91_000, []Branch{ours, other}, nil); kept(results[0]) != "8" {
		t.Errorf("%q stay", kept(results[0]))
	}
}

// TestFileWithoutEntriesRemovedLaterWrites: ours has seen both processes end, and only the first has left entries.
func TestFileWithoutEntriesRemovedLaterWrites(t *testing.T) {
	ours := fileOf(20, 60_000, 90_000)
	ours.Born, ours.Changes.Keys, ours.Roster.Last.SeenEnded = 40_000, setAt(7, 50_000), []uint64{10, 11}
	other := fileOf(10, 10_000, 89_000)
	other.Stored, other.Changes.Keys, other.FiledLater = false, deleteAt(7, 20_000), []Filed{{&Ending{Process: 11}, 30_000}}
	if _, results := Merge(91_000, []Branch{ours, other}, nil); kept(results[0]) != "78" {
		t.Errorf("%q stay", kept(results[0]))
	}
}

func TestDeparturesCorrectTheTimesOfAFile(t *testing.T) {
	for _, tc := range []struct {
		name       string
		departures []Departure
		written    int64
	}{
		{"nobody saw it depart", []Departure{{11, 20, 30_001}}, 89_000},
		{"a member did", []Departure{{10, 20, 30_001}}, 29_000},
		{"the first of two", []Departure{{10, 21, 50_001}, {10, 20, 30_001}}, 29_000},
		{"one that was no member may have been cut off", []Departure{{10, 30, 30_001}}, 89_000},
		{"it came back, and departed again", []Departure{{10, 20, 5001}, {10, 20, 30_001}}, 29_000},
		{"it saved a moment after leaving", []Departure{{10, 20, 89_500}}, 89_000},
	} {
		file, shared := fileOf(10, 90_000, 90_000, 20, 21), setAt(7, 89_000)
		file.Changes.Keys = shared
		corrected := file.CorrectTimes(new(Roster).WithDepartures(tc.departures...))
		if c := file.Changes.Keys[0]; c.At != tc.written || c.Written != tc.written || file.Withheld(0) != tc.written+1001 {
			t.Errorf("%s: %+v in %+v", tc.name, c, file.History)
		}
		if corrected != (tc.written != 89_000) || shared[0].At != 89_000 || file.Restored != 90_000 {
			t.Errorf("%s: corrected is %v, with %+v and %+v", tc.name, corrected, shared, file.History)
		}
	}
}

// TestFileThatWasServedAloneKeptItsWrongTimes: once it has met another branch, some of its times may be right.
func TestFileThatWasServedAloneKeptItsWrongTimes(t *testing.T) {
	for holder, want := range map[uint64]bool{11: true, 30: false} {
		file := fileOf(10, 90_000, 90_000, 20)
		file.Stored, file.History = false, file.HeldBy(Term{holder, 1}).HeldBy(Term{11, 2})
		if got := file.CorrectTimes(new(Roster).WithDepartures(Departure{10, 20, 30_001})); got != want {
			t.Errorf("held by %d: corrected is %v", holder, got)
		}
	}
}

func TestDeparturesAreBoundedAndFilesKeepOnlyTheirOwn(t *testing.T) {
	r := new(Roster)
	for process := range uint64(2 * maxDepartures) {
		r = r.WithDepartures(Departure{process, 1 + process%2, 1000})
	}
	r = r.WithoutDepartures(func(process uint64) bool { return process == 2*maxDepartures-2 })
	if saved := r.Stopping(Stop{Process: 1}).Departures; len(r.Departures) != maxDepartures-1 || len(saved) != maxDepartures/2-1 {
		t.Errorf("%d departures, of which %d are saved", len(r.Departures), len(saved))
	}
}

// TestThirdFileWasDroppedForAChangeOfTheFirst: the second follows the first, whose clock has stood still.
func TestThirdFileWasDroppedForAChangeOfTheFirst(t *testing.T) {
	first, second, third := fileOf(10, 90_000, 90_000), fileOf(20, 30_000, 90_000), fileOf(30, 20_000, 91_000)
	first.Changes.Unlisted, second.Changes.Keys = 80_000, deleteAt(7, 25_000)
	second.After, third.After = []uint64{10}, []uint64{10}
	branches := []Branch{first, second}
	h, _ := Merge(90_500, branches, nil)
	merged := Branch{History: h, Entries: 2, Changes: engine.Changes{Unlisted: 80_000, Keys: branches[1].Changes.Keys}}
	if _, results := Merge(91_000, []Branch{third, merged}, nil); kept(results[0]) != "8" {
		t.Errorf("%q stay beside %+v", kept(results[0]), merged)
	}
}

// TestOldGapInAFileMadeLaterEntriesFade: the gap seems later than they are, because the file's clock has stood still.
func TestOldGapInAFileMadeLaterEntriesFade(t *testing.T) {
	for after, fades := range map[uint64]bool{10: false, 11: true} {
		file := fileOf(10, 90_000, 90_000)
		file.Entries, file.Gaps = 0, []Gap{{Holder: Term{5, 1}, At: 80_000}}
		ours := Branch{History: History{Born: 50_000, After: []uint64{after}}, Entries: 2}
		h, _ := Merge(91_000, []Branch{ours, file}, nil)
		if _, got := h.Fade(); got != fades {
			t.Errorf("born after %d: %+v", after, h)
		}
	}
}

// TestNewNodeMadeABranchForgetItsOrder: the new node knows of no end, but may have begun clearly later.
func TestNewNodeMadeABranchForgetItsOrder(t *testing.T) {
	for born, want := range map[int64][]uint64{60_000: {10}, 50_500: nil} {
		ours := Branch{History: History{Born: 50_000, After: []uint64{10}}, Entries: 2}
		if h, _ := Merge(90_000, []Branch{ours, {History: History{Born: born}, Entries: 2}}, nil); !slices.Equal(h.After, want) {
			t.Errorf("born at %d: after %v", born, h.After)
		}
	}
}

// TestFileRemovedTheLaterWritesOfItsMember: the write of key 7 has come back in the file of process 20.
func TestFileRemovedTheLaterWritesOfItsMember(t *testing.T) {
	for _, tc := range []struct {
		name string
		edit func(other *Branch)
		want string
	}{
		{"a member", func(*Branch) {}, "78"},
		{"no member", func(o *Branch) { o.Roster.Last.Members = nil }, "8"},
		{"one that had the slot before", func(o *Branch) { o.Terms = []Term{{20, 1}, Final(10)} }, "8"},
	} {
		ours, other := fileOf(20, 70_000, 90_000), fileOf(10, 30_000, 91_000, 20)
		ours.Stored, ours.Changes.Keys, other.Changes.Keys = false, setAt(7, 60_000), deleteAt(7, 20_000)
		tc.edit(&other)
		if _, results := Merge(91_000, []Branch{ours, other}, nil); kept(results[0]) != tc.want {
			t.Errorf("%s: %q stay, want %q", tc.name, kept(results[0]), tc.want)
		}
	}
}

// TestLastWriteOfAFileOutlastedALaterDelete: it was made a moment before the stop, whose clock has stood still.
func TestLastWriteOfAFileOutlastedALaterDelete(t *testing.T) {
	ours, other := fileOf(20, 90_000, 90_000), fileOf(10, 30_000, 91_000)
	ours.Stored, ours.Changes.Keys, other.Changes.Keys = false, setAt(7, 89_999), deleteAt(7, 20_000)
	if _, results := Merge(91_000, []Branch{ours, other}, nil); kept(results[0]) != "8" {
		t.Errorf("%q stay", kept(results[0]))
	}
}

func TestTrialWithItsClockBehindHostedARunningCluster(t *testing.T) {
	cluster, tried := founded(2, 50_000), founded(1, 80_000)
	cluster.Cluster.Complete = true
	tried.Cluster.Dated, tried.Cluster.Members, tried.Cluster.Private = 10_000, 3, true
	if next, joined := tried.Meeting(cluster, 90_000); !joined {
		t.Errorf("%+v", next.Cluster)
	}
}

// TestFileFadedForAYoungerBranch: the file's clock was set back, so it seems to be born after the branch that stood in.
func TestFileFadedForAYoungerBranch(t *testing.T) {
	for _, born := range []int64{1, 70_000} {
		file := fileOf(10, 90_000, 90_000, 20)
		file.Born, file.Changes.Unlisted = born, born+5000
		standIn := Branch{History: History{Born: 60_000, Saved: 80_000, Restored: 81_000}, Entries: 3, Live: true}
		standIn.Changes.Keys = setAt(7, 61_000)
		h, results := Merge(90_000, []Branch{file, standIn}, nil)
		if fades := slices.ContainsFunc(h.Gaps, func(g Gap) bool { return g.Due != 0 }); fades || results[0].Drop {
			t.Errorf("born at %d: the slot fades: %v; the file is dropped: %v", born, fades, results[0].Drop)
		}
	}
}
