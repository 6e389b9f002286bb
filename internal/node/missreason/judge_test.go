package missreason

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The slot has moved from a to b; c never had it and does not answer.
func TestJudge(t *testing.T) {
	type says = Evidence
	for _, tc := range []struct {
		a    *says
		b    says
		want string
	}{
		{&says{}, says{}, "never_written certain"},
		{nil, says{}, "unknown possible"},
		{&says{Present: true}, says{Cause: "deleted", At: 9000}, "deleted certain b"},
		{&says{Cause: "deleted", At: 5000}, says{Horizon: 9000}, "deleted likely a"},
		{&says{Cause: "deleted", At: 5000}, says{Cause: "flushed", At: 9000, Wholesale: true}, "flushed possible b"},
		{&says{Cause: "flushed", At: 9000, Wholesale: true}, says{Cause: "expired", At: 5000}, "expired likely b"},
		{&says{Cause: "expired", At: 5000}, says{Loss: Loss{9, 9000, true}}, "lost copied possible"},
		{&says{Ghost: true, Horizon: 5000}, says{}, "evicted likely a"},
		{&says{}, says{Loss: Loss{9, 9000, false}, Horizon: 4e6, Mostly: "expired"}, "unknown expired possible"},
	} {
		tc.b.Serving, tc.b.Holders = true, []int64{1}
		w := Judge(0, "b", []Member{{"a", 1, tc.a}, {"b", 2, &tc.b}, {"c", 3, nil}}, 5e6)
		if got := strings.Join(strings.Fields(fmt.Sprintln(w.Cause, w.Reason, w.Sure, w.Node)), " "); got != tc.want || w.Text == "" {
			t.Errorf("got %s (%s), want %s", got, w.Text, tc.want)
		}
	}
}

func TestEveryCauseFitsTheLogAndHasWords(t *testing.T) {
	for c := engine.CauseExpired; c <= (handoff.Redundant - 1).Cause(); c++ {
		var w controlapi.Why
		w.Cause, w.Reason = namesOf(c)
		if text, _ := describe(&w); c >= engine.Causes || text == "" || strings.ContainsAny(text, "{_") {
			t.Errorf("cause %d: %q", c, text)
		}
	}
}

// The previous owner has sent the key off or is silent, and the new one does not have it yet.
func TestKeyThatMayBeOnItsWayIsNotCalledUnwritten(t *testing.T) {
	for _, giver := range []*Evidence{{}, nil} {
		taker := &Evidence{Serving: true, Awaited: true, Holders: []int64{1}}

		w := Judge(0, "b", []Member{{"a", 1, giver}, {"b", 2, taker}}, 5e6)
		if (w.Cause != controlapi.WhyUnknown) || !strings.Contains(w.Text, "slot is moving") {
			t.Errorf("the answer is %s: %s; want unknown, because the slot is moving", w.Cause, w.Text)
		}
	}
}
