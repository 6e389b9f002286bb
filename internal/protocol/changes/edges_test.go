package changes

import (
	"bytes"
	"slices"
	"testing"
)

// Cases that take more acts than the search has, or more seconds and scopes than the walks have.

func TestAWriteMustBeClearlyLaterThanTheChangesOfAllOtherWriters(t *testing.T) {
	// The older Writer has the later change, so the order of the logs is not that of the stamps.
	left, leftCopy := served()
	middle, middleCopy := takenOver(leftCopy, 2, 10*second)
	right, rightCopy := takenOver(leftCopy, 3, 11*second)

	middleCopy.Note(middle, 20*second, Record{Key: other, Kind: Set})
	rightCopy.Note(right, 30*second, Record{Key: other, Kind: Set})
	leftCopy.Note(left, 40*second, Record{Key: other, Kind: Set})

	both := leftCopy.Clone()
	both.Learn(middleCopy)
	if got := verdictOf(rightCopy, both, other); !got.Outdated {
		t.Errorf("the write between two others has the verdict %+v", got)
	}

	// A holder's logs are read in no fixed order. The unseen change of the session makes it read both writes.
	rightCopy.Learn(middleCopy)
	early, earlyCopy := takenOver(&History{}, 4, 3*second)
	earlyCopy.Note(early, 4*second, Record{Key: session, Kind: Changed})
	rightCopy.Learn(earlyCopy)

	for range 100 {
		if got := verdictOf(both, rightCopy, other); got.Outdated {
			t.Fatalf("the last of three writes has the verdict %+v", got)
		}
	}
}

func TestADoubtBeginsWhenTheFirstOwnerServesWithIt(t *testing.T) {
	lost, h := served()
	h.Await(lost)
	member := h.Clone()

	owner, h := takenOver(h, 2, 10*second)
	h.Note(owner, 11*second, Record{Key: other, Kind: Set})
	united := Unite(Writer{Process: 3, Since: 20 * second}, 20*second, h, member)

	got := []Verdict{verdictOf(h, united, session), verdictOf(h, united, other)}
	if want := []Verdict{{Hidden: true}, {}}; !slices.Equal(got, want) {
		t.Errorf("an entry from before the doubt and a later one have the verdicts %+v, want %+v", got, want)
	}
}

func TestAnEnforcedDoubtKeepsItsScope(t *testing.T) {
	owner, h := served()
	away := h.Clone()
	h.Enforce(owner, 600*second, h.Fade(owner, 10*second, "unclassed"))

	got := []Verdict{verdictOf(away, h, session), verdictOf(away, h, other)}
	if want := []Verdict{{}, {Outdated: true}}; !slices.Equal(got, want) {
		t.Errorf("the keys outside and inside the scope have the verdicts %+v, want %+v", got, want)
	}
}

// overflowedSides returns two copies that are each behind a floor of the other, at second 20.
func overflowedSides() (left Writer, large, small *History) {
	left, large = served()
	large.Trim(large.Position())
	right, small := takenOver(large, 2, 10*second)

	large.Note(left, 20*second, Record{Key: 3, Kind: Set})
	large.TrimUnclassed(large.Position(), "unclassed")
	small.Note(right, 20*second, Record{Key: 4, Kind: Set})
	small.TrimUnclassed(small.Position(), "unclassed")

	return left, large, small
}

func TestAWriteThatIsClearlyLaterThanASparedFloorDoesNotFade(t *testing.T) {
	left, large, small := overflowedSides()
	large.Note(left, 25*second, Record{Key: other, Kind: Set})

	united := Unite(Writer{Process: 1, Since: 30 * second}, 30*second, large, small)

	if got := verdictOf(large, united, other); got != (Verdict{}) {
		t.Errorf("the verdict is %+v", got)
	}
}

func TestUniteLeavesItsCopiesAsTheyWere(t *testing.T) {
	_, large, small := overflowedSides()
	copies := []Slot{{0, large}, {1, small}}
	want := Append(nil, copies)

	owner := Writer{Process: 1, Since: 30 * second}
	united := Unite(owner, 30*second, large, small)
	united.Trim(united.Position())
	united.Forget(owner, united.Position(), 1)

	if !bytes.Equal(Append(nil, copies), want) {
		t.Errorf("the copies are now %+v and %+v", large, small)
	}
}

func TestTrimmingLeavesOneFloorThatReachesAsFarAsAnyOfItsSweeps(t *testing.T) {
	owner, h := served()
	lone, apart := takenOver(h, 2, 5*second)
	apart.Note(lone, 15*second, Record{Key: other, Kind: Set})

	// The sweep of the doubt comes last, and reaches only to second 10.
	fading := h.Fade(owner, 10*second, Everything)
	h.Flush(owner, 20*second, "unclassed")
	h.Enforce(owner, 600*second, fading)
	h.Trim(h.Position())

	if got := verdictOf(apart, h, other); !got.Outdated {
		t.Errorf("a write from before the purge has the verdict %+v", got)
	}
	if got := h.logs.of(owner).sweeps; len(got) != 1 {
		t.Errorf("the log has the sweeps %+v, want one", got)
	}
}

func TestTheWriteOffsOfTwoWritersStayApart(t *testing.T) {
	first, follower := served()

	h := &History{}
	h.Await(first)
	h.Await(Writer{Process: 2, Since: 5 * second})

	// The follower has missed the second Writer, which is written off first.
	owner, h := takenOver(h, 3, 10*second)
	for _, d := range slices.Backward(h.Doubts()) {
		h.Enforce(owner, 3600*second, d.At)
	}

	if got := verdictOf(follower, h, session); !got.Outdated {
		t.Errorf("a follower of only one of them has the verdict %+v", got)
	}
}

func TestOldLogsGoOnlyUnderAFloorThatOutdatesAsMuch(t *testing.T) {
	for name, leaveFloor := range map[string]func(*History, Writer){
		"for some keys": func(h *History, owner Writer) {
			h.Note(owner, 30*second, Record{Key: other, Kind: Set})
			h.TrimUnclassed(h.Position(), "unclassed")
		},
		"of renewals": func(h *History, owner Writer) {
			h.Note(owner, 30*second, Record{Key: other, Kind: Renewed})
			h.TrimRenewals(h.Position())
		},
		"of an early doubt": func(h *History, owner Writer) {
			h.Enforce(owner, 30*second, h.Doubts()[0].At)
			h.Trim(h.Position())
		},
	} {
		first, h := served()
		h.Fade(first, 3*second, Everything)
		h.Note(first, 5*second, Record{Key: session, Kind: Set, Class: true})
		away := h.Clone()
		h.Note(first, 10*second, Record{Key: session, Kind: Changed, Class: true})

		owner, h := takenOver(h, 2, 20*second)
		opened := h.Position()
		leaveFloor(h, owner)
		h.Forget(owner, opened, KeptWriters)

		if got := verdictOf(away, h, session); !got.Outdated {
			t.Errorf("beside a floor %s, a deleted session has the verdict %+v", name, got)
		}
	}
}

func TestAHolderThatHasNotReachedTheOwnerForgetsNothing(t *testing.T) {
	_, holder := served()
	owner, h := takenOver(holder, 2, 10*second)
	holder.Follow(owner)

	holder.Forget(owner, h.Position(), 1)

	if got := holder.Position().Writers(); got != 2 {
		t.Errorf("the position lists %d writers, want 2", got)
	}
}
