package reconcile

import (
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// TestVerify: the files of some processes are back. Process 9 is running.
func TestVerify(t *testing.T) {
	stop := func(process uint64, members ...uint64) Stop { return Stop{Process: process, Members: members} }
	together := func(s Stop) Stop {
		s.Together = true
		return s
	}
	after := func(s Stop, sawEnd ...uint64) Stop {
		s.SeenEnded = sawEnd
		return s
	}
	for _, tc := range []struct {
		name     string
		back     []Stop
		ended    []uint64
		complete bool
		want     string // the stops whose entries stay withheld
	}{
		{"it was alone", []Stop{stop(1)}, nil, true, "[]"},
		{"a member still runs", []Stop{stop(1, 2, 9)}, nil, false, "[]"},
		{"its members have ended in a cluster that ran on", []Stop{stop(1, 2, 3)}, []uint64{2, 3}, true, "[]"},
		{"but not before all branches are merged", []Stop{stop(1, 2, 3)}, []uint64{2, 3}, false, "[1]"},
		{"two files account for each other", []Stop{stop(1, 2, 3), after(stop(2, 3), 1)}, nil, true, "[1 2]"},
		{"the last one is back", []Stop{stop(1, 2, 3), after(stop(3), 1, 2)}, nil, true, "[]"},
		{"somebody joined later and went on", []Stop{stop(1, 2), after(stop(2, 4), 1)}, nil, true, "[1 2]"},
		{"all stopped at once, and one is missing", []Stop{stop(1, 2, 3), stop(2, 1, 3)}, nil, true, "[1 2]"},
		{"by one order, and most are back", []Stop{together(stop(1, 2, 3)), together(stop(2, 1, 3))}, nil, true, "[]"},
		{"the missing one may have changed an earlier file", []Stop{stop(4, 1, 2), after(together(stop(1, 2, 3)), 4), after(together(stop(2, 1, 3)), 4)},
			nil, true, "[4]"},
		{"until it is back", []Stop{stop(4, 1, 2), together(stop(1, 2, 3)), together(stop(2, 1, 3)), together(stop(3, 1, 2))}, nil, true, "[]"},
		{"or the file of an earlier order", []Stop{together(stop(4, 5, 6)), after(together(stop(1, 2, 3)), 5, 6), together(stop(2, 1, 3))},
			nil, true, "[4]"},
		{"half is not most", []Stop{together(stop(1, 2))}, nil, true, "[1]"},
		{"the majority has run since", []Stop{together(stop(1, 2, 3)), after(together(stop(5, 6)), 2, 3)}, nil, true, "[1 5]"},
		{"a stranger's file holds up nobody", []Stop{stop(1, 9), stop(7, 8)}, nil, true, "[7]"},
	} {
		witness := func(s Stop) bool { return slices.Contains(s.Members, 9) }
		roster := (&Roster{Open: tc.back, Ended: tc.ended}).Verify(0, witness, tc.complete)
		var withheld []uint64
		for _, s := range tc.back {
			if _, cleared := (History{}).Resumed(s.Process, 0, 0).Verified(roster, 0); !cleared {
				withheld = append(withheld, s.Process)
			}
		}
		if got := fmt.Sprint(withheld); got != tc.want {
			t.Errorf("%s: %s stay withheld, want %s", tc.name, got, tc.want)
		}
	}
}

func TestEntriesAreNotClearedByForgetting(t *testing.T) {
	h := History{}.Resumed(1, 100, 200)
	roster := Roster{Last: Stop{Process: 1, Members: []uint64{2}}}.Resuming(200)
	late := 201 + stopsFor
	roster = roster.Verify(late, func(Stop) bool { return false }, true)
	if _, cleared := h.Verified(roster, late); cleared || roster.Awaits(1) {
		t.Errorf("cleared: %v, still awaited: %v", cleared, roster.Awaits(1))
	}
}

func sample2() *Inventory {
	r := sample()
	stop := Stop{Process: 1, Members: []uint64{2}, SeenEnded: []uint64{3}, Together: true, Quiet: true, Back: 900}
	r.Roster, r.Partial = &Roster{Ended: []uint64{4}, Open: []Stop{stop}, ClusterNodes: []uint64{5}, Last: stop}, true
	p := &r.Parts[0]
	p.Lent, p.Gaps[0].Withheld, p.Restored, p.Private = true, true, 800, 700
	p.Unverified, p.Handovers, p.Given = Unverified{[]uint64{1}, 701, 5000}, []Handover{{Term: Term{Process: 7}, At: 600}}, []Given{{Term{8, 9}, 600}}
	return r
}

// format2 is what sample2 appends to format1, in warm files and between releases.
const format2 = "02010401050101010201030101c90101010201030101c9010101010101d704c03e9103d904000107a106010809a106"

func TestFormat2(t *testing.T) {
	encoded := sample2().Encode()
	if got := fmt.Sprintf("%x", encoded); got != format1+format2 {
		t.Errorf("written as %s", got[len(format1):])
	}
	if r, err := Decode(append(encoded, "later"...)); err != nil || !reflect.DeepEqual(r, sample2()) {
		t.Errorf("read as %+v, %v", r, err)
	}
}

// TestRetiredFieldsAreSkipped reads sample6 as it was written before format 7, with format 5 and with nodes in format 2.
func TestRetiredFieldsAreSkipped(t *testing.T) {
	written, _ := hex.DecodeString(format1 + "02010401050101010201030101c90101010201030101c9010101010101d704c03e9103d90401060107a106010809a106" +
		"05020506010600" + "0601010701010801090000030504")
	if r, err := Decode(written); err != nil || !reflect.DeepEqual(r, sample6()) {
		t.Errorf("read as %+v, %v", r, err)
	}
}

// TestMergeOfFiles: a branch meets another of its cluster. Each has the keys 7 and 8.
func TestMergeOfFiles(t *testing.T) {
	set := func(fingerprint uint32, at int64) []engine.Change {
		return []engine.Change{{Fingerprint: fingerprint, At: at, Written: at, Blind: true}}
	}
	old := &Roster{ClusterNodes: []uint64{1, 2}, Last: Stop{Process: 20, Members: []uint64{10}, Quiet: true}}
	for _, tc := range []struct {
		name string
		edit func(ours, other *Branch)
		want string // which of our keys stay
	}{
		{"a flush spares a later write", func(b, o *Branch) { b.Changes.Keys, o.Changes.Flushed = set(7, 61), 60 }, "7"},
		{"but no earlier one", func(b, o *Branch) { b.Changes.Keys, o.Changes.Flushed = set(7, 59), 60 }, ""},
		{"a member that had met all its seeds", func(_, o *Branch) { o.Private, o.Changes.Keys = 70, set(7, 60) }, "8"},
		{"an old copy of a file that ours comes from", func(b, o *Branch) {
			b.Terms, o.Stored, o.Roster, o.Changes.Unlisted = []Term{Final(20)}, true, old, 60
		}, "78"},
		{"a file from before a restart of ours", func(b, o *Branch) {
			b.Born, b.Restored, b.Roster = 90, 9999, &Roster{ClusterNodes: []uint64{1, 2}, Last: Stop{Process: 11, SeenEnded: []uint64{10}}}
			o.Stored, o.Roster, o.Changes.Keys = true, old, set(7, 60)
		}, "78"},
		{"a file whose clock is behind", func(b, o *Branch) {
			b.Born, b.Restored, b.Stored, b.Changes.Keys, o.Changes.Keys = 90, 9999, true, set(7, 9000), set(7, 60)
		}, "8"},
		{"left over, with changes before and after the handover", func(b, o *Branch) {
			b.Given, b.Stored, b.Restored = []Given{{Term{5, 1}, 50}}, true, 99
			o.Terms, o.Handovers = []Term{{5, 1}, {6, 1}}, []Handover{{Term: Term{5, 1}, At: 50}}
			o.Changes = engine.Changes{Keys: slices.Concat(set(7, 49), set(8, 51)), Unlisted: 50}
		}, "7"},
	} {
		roster := &Roster{ClusterNodes: []uint64{1, 2}}
		both := []Branch{{History: History{Born: 10}, Entries: 2, Roster: roster}, {History: History{Born: 20}, Entries: 2, Roster: roster}}
		tc.edit(&both[0], &both[1])
		h, results := Merge(10000, both, nil)
		got := kept(results[0])
		if _, fades := h.Fade(); got != tc.want || fades {
			t.Errorf("%s: %q stay, want %q; fading: %v", tc.name, got, tc.want, fades)
		}
	}
}

// TestFileWasVerifiedThoughItsMemberHadGoneOn: 1 and 2 stopped together. The node of 2 ran again as 3,
// gave slots to 4, and stopped beside it. Until 4 is accounted for, the file of 1 may be out of date.
func TestFileWasVerifiedThoughItsMemberHadGoneOn(t *testing.T) {
	nobody := func(Stop) bool { return false }
	reopened := func(r *Roster, process, member uint64) *Roster {
		return r.Stopping(Stop{Process: process, Members: []uint64{member}}).Resuming(1)
	}
	twice := reopened(reopened(new(Roster), 2, 1), 3, 4)
	r := reopened(new(Roster), 1, 2).Hearing(twice).Verify(1, nobody, true)
	if !r.Awaits(1) {
		t.Errorf("verified without 4: %+v", r)
	}
	r = r.Hearing(reopened(new(Roster), 4, 3)).Verify(1, nobody, true)
	if len(r.Open) != 0 {
		t.Errorf("all are back, but %+v", r.Open)
	}
}
