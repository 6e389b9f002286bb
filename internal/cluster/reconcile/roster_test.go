package reconcile

import (
	"fmt"
	"slices"
	"testing"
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
			if roster.Withholds(s.Process) {
				withheld = append(withheld, s.Process)
			}
		}
		if got := fmt.Sprint(withheld); got != tc.want {
			t.Errorf("%s: %s stay withheld, want %s", tc.name, got, tc.want)
		}
	}
}

// A stop that is forgotten passes for verified, so its entries must be gone by then.
func TestAStopIsForgottenOnlyAfterItsEntriesAreDue(t *testing.T) {
	nobody := func(Stop) bool { return false }
	roster := Roster{Last: Stop{Process: 1, Members: []uint64{2}}}.Resuming(200)

	if !roster.Verify(201+HoldFor.Milliseconds(), nobody, true).Withholds(1) {
		t.Error("the stop is forgotten as soon as its entries are due")
	}
	if late := roster.Verify(201+stopsFor, nobody, true); late.Awaits(1) || slices.Contains(late.Ended, 1) {
		t.Errorf("the roster is %+v, want the stop neither open nor accounted for", late)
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
