package reconcile

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// TestMerge: at time 100, an old branch of process 1 meets a young one of process 2, which was
// opened in its place at time 50.
func TestMerge(t *testing.T) {
	changed := func(at int64) []engine.Change { return []engine.Change{{Fingerprint: 7, At: at, Written: at}} }
	for _, tc := range []struct {
		name string
		edit func(old, young *Branch)
		want string // the results of both for the keys 7 and 8, and whether the slot fades
	}{
		{"nothing was changed", func(_, _ *Branch) {}, "78 78"},
		{"one side changed a key", func(_, y *Branch) { y.Changes.Keys = changed(60) }, "-8 78"},
		{"both did", func(o, y *Branch) { o.Changes.Keys, y.Changes.Keys = changed(55), changed(60) }, "-8 -8"},
		{"changes from before the split do not count", func(o, _ *Branch) { o.Changes = engine.Changes{Keys: changed(49), Unlisted: 49, Flushed: 49} }, "78 78"},
		{"one clearly later, from scratch", func(o, y *Branch) {
			o.Changes.Keys, y.Changes.Keys = changed(61+clearlyLater), changed(60)
			o.Changes.Keys[0].Blind = true
		}, "78 -8"},
		{"one clearly later, from its old value", func(o, y *Branch) { o.Changes.Keys, y.Changes.Keys = changed(61+clearlyLater), changed(60) }, "-8 -8"},
		{"the stand-in has restarted with its clock far ahead", func(o, y *Branch) {
			o.Born, y.Born, y.Gaps[0].At, y.Restored, y.Changes.Keys = 40, 10, 10, 90, changed(20)
		}, "-8 78"},
		{"a flush", func(_, y *Branch) { y.Changes.Flushed = 60 }, "-- 78"},
		{"one that has not reached a branch's holder spares later writes", func(o, _ *Branch) { o.Overtaken, o.Changes.Keys = 30, setAt(7, 40) }, "7- 78"},
		{"the log overflowed", func(_, y *Branch) { y.Changes = engine.Changes{Keys: changed(60), Unlisted: 70} }, "-8 78 fades"},
		{"a restart yields no old value", func(o, y *Branch) { o.Stored, y.Changes.Unlisted = true, 70 }, "-- 78"},
		{"a stray node does not make a busy cluster fade", func(o, _ *Branch) { o.Changes.Unlisted = 70 }, "78 --"},
		{"unless it holds more", func(o, y *Branch) { o.Changes.Unlisted, y.Entries = 70, 99 }, "78 78 fades"},
		{"a holder crashed in between", func(_, y *Branch) { y.Gaps[0].Holder.Process = 3 }, "78 78 fades"},
		{"which had held the old one earlier", func(o, y *Branch) { o.Terms, y.Gaps[0].Holder = []Term{{3, 1}, {1, 5}}, Term{3, 2} }, "78 78 fades"},
		{"both miss a holder that went on for one", func(o, y *Branch) {
			o.Gaps, y.Gaps = []Gap{{Holder: Term{3, 1}, At: 1}}, []Gap{{Holder: Term{3, 1}, At: 2 + clearlyLater}}
		}, "78 78 fades"},
		{"an empty branch has nothing to doubt", func(o, y *Branch) { o.Entries, y.Changes.Unlisted, y.Gaps[0].Holder.Process = 0, 70, 3 }, "-- 78"},
		{"copies give way to their original", func(_, y *Branch) { y.History, y.Changes.Keys = Copies(Term{1, 4}, 50), changed(60) }, "-8 7-"},
		{"copies among other entries go by the original's complete log", func(o, y *Branch) {
			y.History, y.Changes.Unlisted, o.Changes.Keys, o.Entries = Copies(Term{1, 4}, 50), 60, changed(40), 0
		}, "-- -8"},
		{"and fade if it has none", func(o, y *Branch) {
			y.History, y.Changes.Unlisted, o.Changes.Unlisted, o.Entries = Copies(Term{1, 4}, 50), 60, 40, 0
		}, "-- 78 fades"},
		{"an old change in a file spares what clients have made of a copy's copy", func(o, y *Branch) {
			y.History, y.Changes.Keys, o.Stored, o.Entries, o.Changes.Keys = Copies(Term{3, 4}, 50), changed(60), true, 0, changed(40)
		}, "-- 78 fades"},
		{"also if that was before a restart", func(o, y *Branch) {
			y.History, y.Changes.Keys, o.Stored, o.Entries, o.Changes.Keys = Copies(Term{3, 4}, 50), changed(60), true, 0, changed(40)
			y.Restored, y.After, o.Filed = 70, []uint64{1}, Filed{&Ending{Process: 1}, 45}
		}, "-- 78 fades"},
		{"a stand-in keeps no values from a twin that may have missed a delete", func(_, y *Branch) {
			y.Linked, y.Changes.Keys = true, changed(60)
		}, "-8 7-"},
		{"unless the holder had stopped among its members", func(o, y *Branch) {
			y.Linked, o.Stored, o.Roster = true, true, &Roster{Last: Stop{Process: 1, Quiet: true}}
		}, "78 78"},
		{"copies without it fade", func(o, y *Branch) { y.History, o.Entries, o.Changes.Keys = Copies(Term{3, 4}, 50), 0, changed(40) }, "-- -8 fades"},
	} {
		both := []Branch{
			{History: History{Born: 1, Terms: []Term{{1, 5}}}, Entries: 9},
			{History: History{Born: 50, Terms: []Term{{2, 5}}, Gaps: []Gap{{Holder: Term{1, 4}, At: 50}}}, Entries: 2},
		}
		tc.edit(&both[0], &both[1])
		for turn := range 2 { // the order does not matter
			h, results := Merge(100, both, nil)
			var words []string
			for _, f := range []Result{results[turn], results[1-turn]} {
				words = append(words, strings.Map(func(key rune) rune {
					if f.Drop || f.Rejects(0, uint32(key-'0')) {
						return '-'
					}
					return key
				}, "78"))
			}
			if f, ok := h.Fade(); ok && f.Due <= 100+FadeFor.Milliseconds() {
				words = append(words, "fades")
			}
			if got := strings.Join(words, " "); got != tc.want {
				t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
			}
			slices.Reverse(both)
		}
	}
}

// TestHistoryIsBounded: however many holders come and vanish, the first deadline stands.
func TestHistoryIsBounded(t *testing.T) {
	var h History
	for p := range uint64(100) {
		h = h.HeldBy(Term{p + 1, 1}).With(Gap{Holder: Term{p + 500, 1}, At: int64(p), Due: int64(p) + 1000})
	}
	if f, _ := h.Fade(); len(h.Terms) != MaxTerms || len(h.Gaps) > maxGaps || f.Due != 1000 || f.Before != 99 {
		t.Errorf("%+v, %+v", h, f)
	}
	h = h.Faded()
	if h.Born != 99 || slices.ContainsFunc(h.Gaps, func(g Gap) bool { return g.Due != 0 }) {
		t.Errorf("after fading: %+v", h)
	}
}

// TestSecondIncidentEmptiedAFadingSlot: what was refilled gets ten minutes of its own.
func TestSecondIncidentEmptiedAFadingSlot(t *testing.T) {
	h := History{}.With(Gap{At: 1, Due: 600_000}).With(Gap{At: 590_000, Due: 1_180_000})
	for _, want := range h.Gaps {
		if f, _ := h.Fade(); f.Before != want.At || f.Due != want.Due {
			t.Errorf("%+v, want %+v", f, want)
		}
		h = h.Faded()
	}
}

// TestFifthGapLetOldValuesBeServed: the gaps of a file must not push out one that it has yet to be judged by.
func TestFifthGapLetOldValuesBeServed(t *testing.T) {
	file := Branch{History: History{Born: 1}, Entries: 2, Stored: true}
	for process := range uint64(maxGaps) {
		file.Gaps = append(file.Gaps, Gap{Holder: Term{process + 1, 1}, At: 10, Due: 9000, Withheld: true})
	}
	standIn := Branch{History: History{Born: 50, Gaps: []Gap{{Holder: Term{9, 1}, At: 50}}}, Live: true}
	if h, _ := Merge(100, []Branch{standIn, file}, nil); h.Withheld(100) != 50 || len(h.Gaps) != maxGaps {
		t.Errorf("%+v", h)
	}
}

// TestGiversChangesRemovedTheirOwnWrites: process 1 wrote key 7 and handed the slot to 2, which saved without
// acknowledging it. So the log of 1 has also gone to 3, where a client has changed key 8.
func TestGiversChangesRemovedTheirOwnWrites(t *testing.T) {
	for ask, want := range map[uint64]string{9: "7", 10: ""} {
		file := Branch{History: History{Born: 10, Terms: []Term{{1, 9}, Final(2)}, Handovers: []Handover{{Term: Term{1, 9}, At: 51}}},
			Entries: 2, Changes: engine.Changes{Keys: append(setAt(7, 41), setAt(8, 41)...)}}
		standIn := Branch{History: History{Born: 10, Terms: []Term{{1, ask}, {3, 1}}, Handovers: []Handover{{Term: Term{1, ask}, At: 50}}},
			Changes: engine.Changes{Keys: append(setAt(7, 40), setAt(8, 60)...)}}
		if _, results := Merge(100, []Branch{file, standIn}, nil); kept(results[0]) != want {
			t.Errorf("from term %d of the giver: %q stay, want %q", ask, kept(results[0]), want)
		}
	}
}

// TestManyHandoversForgotAFile: the entries that process 1 has kept are judged by the changes since its handover.
func TestManyHandoversForgotAFile(t *testing.T) {
	h := History{}.HeldBy(Term{1, 1}).HandedOver(Handover{Term: Term{1, 1}, At: 10, Kept: true})
	file := Branch{History: h.LeftOver(10)}
	for process := uint64(2); process < 4*MaxTerms; process++ {
		h = h.HeldBy(Term{process, 1}).HandedOver(Handover{Term: Term{process, 1}, At: 20, Kept: true}).FilesBack([]uint64{process})
	}
	if at, behind := file.leftBehindBy(&Branch{History: h}); !behind || at != 10 || len(h.Terms) > MaxTerms || len(h.Handovers) > maxHandovers {
		t.Errorf("%+v", h)
	}
}

// TestOldValueStayedBesideCopies: process 1 wrote key 7 in a split and saved. Its copies took over, and have
// met the other side, where the key had been written before.
func TestOldValueStayedBesideCopies(t *testing.T) {
	copies := Branch{History: Copies(Term{1, 1}, 60).HeldBy(Term{2, 1}), Entries: 2}
	otherSide := Branch{History: History{Born: 10}, Entries: 2, Changes: engine.Changes{Keys: setAt(7, 40)}}
	h, _ := Merge(70, []Branch{copies, otherSide}, nil)
	file := Branch{History: History{Born: 30, Terms: []Term{Final(1)}}, Stored: true, Changes: engine.Changes{Keys: setAt(7, 50)},
		Roster: &Roster{Last: Stop{Process: 1, Members: []uint64{2}, Quiet: true}}}
	if _, results := Merge(100, []Branch{{History: h, Entries: 2, Changes: otherSide.Changes}, file}, nil); kept(results[0]) != "8" {
		t.Errorf("%q stay", kept(results[0]))
	}
}

// TestLeftOverEntriesOutlivedTheirTaker: process 2 has vanished with the changes that it made after the handover.
func TestLeftOverEntriesOutlivedTheirTaker(t *testing.T) {
	left := Branch{History: History{Born: 1, Terms: []Term{{1, 5}}}.LeftOver(50), Entries: 2}
	if h, _ := Merge(100, []Branch{left}, []Term{{2, 1}}); h.Withheld(100) != 100 {
		t.Errorf("%+v", h)
	}
}

// TestOldFileHidWritesAfterACrash: the file waits for process 3, which vanished at 50. Its own writes must
// be withheld whatever their times, and no others.
func TestOldFileHidWritesAfterACrash(t *testing.T) {
	for written, want := range map[int64]int64{20: 50, 60: 61} {
		file := Branch{History: History{Born: 1}.Resumed(1, 80, 90), Entries: 2, Stored: true, Changes: engine.Changes{Keys: setAt(7, written)}}
		standIn := Branch{History: History{Born: 50, Gaps: []Gap{{Holder: Term{3, 1}, At: 50}}}, Entries: 2}
		h, _ := Merge(100, []Branch{file, standIn}, nil)
		h, _ = h.Verified(new(Roster), 100)
		if h.Withheld(100) != want {
			t.Errorf("written at %d: %+v", written, h)
		}
	}
}
