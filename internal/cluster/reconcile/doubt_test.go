package reconcile

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// doubting returns a History whose first doubt concerns what is from before second 1, the next second 2, and so on.
func doubting(doubts ...changes.Doubt) *changes.History {
	h := new(changes.History)
	for i, d := range doubts {
		h.Suspect(changes.Writer{Process: uint64(i + 1), Since: 1}, Stamp(i+1)*second, d)
	}

	return h
}

func TestFadeOfFollowsTheDoubtsThatAreDueFirst(t *testing.T) {
	due := DueOf(false, merged)
	held := DueOf(true, merged)
	unlisted := changes.Doubt{Due: due}
	vanished := changes.Doubt{Cause: changes.Vanished, Due: due}
	hidden := changes.Doubt{Cause: changes.Stop, Hides: true, Due: held}

	for _, tc := range []struct {
		name string
		h    *changes.History
		want Fade
	}{
		{"no doubt", doubting(), Fade{}},
		{"one that concerns no entry", doubting(changes.Doubt{Hides: true}), Fade{}},
		{"nothing can clear it", doubting(unlisted), Fade{Before: second, Start: merged, Due: due, SparesFrom: second}},
		{"its process may return", doubting(vanished), Fade{Before: second, Start: merged + Span(Grace), Due: due, SparesFrom: second}},
		{"withheld entries go at once", doubting(hidden), Fade{Before: second, Start: held - 1, Due: held, Withheld: second, SparesFrom: second}},
		{"two fade together", doubting(vanished, unlisted), Fade{Before: 2 * second, Start: merged, Due: due, SparesFrom: second}},
		{"a later one withholds meanwhile", doubting(unlisted, hidden), Fade{Before: second, Start: merged, Due: due, Withheld: 2 * second, SparesFrom: second}},
		{"an overdue one withholds", doubting(changes.Doubt{Due: merged}),
			Fade{Before: second, Start: merged - Span(FadeFor), Due: merged, Withheld: second, SparesFrom: second}},
	} {
		if got := FadeOf(tc.h, merged); got != tc.want {
			t.Errorf("%s: the fade is %+v, want %+v", tc.name, got, tc.want)
		}
	}
}

func TestClearingDoubtsLeavesASharedHistoryAlone(t *testing.T) {
	h := doubting(changes.Doubt{Of: 1}, changes.Doubt{Of: 2})

	if WithoutDoubts(h, func(changes.Doubt) bool { return false }) != h {
		t.Error("the History is copied although nothing is cleared")
	}

	left := WithoutDoubts(h, func(d changes.Doubt) bool { return d.Of == 1 }).Doubts()
	if (len(left) != 1) || (left[0].Of != 2) || (len(h.Doubts()) != 2) {
		t.Errorf("the doubts %+v are left, and the original has %+v", left, h.Doubts())
	}
}
