package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// ran describes one run: how many calls failed, the quiet clients' latency in ms, and the answer to one named call.
func ran(failed, millis int, answer string) *outcome {
	o := newOutcome()
	for range failed {
		o.noteCall(errors.New("timeout"))
	}
	o.noteLatency(renewing, time.Duration(millis)*time.Millisecond)

	if answer == "refused" {
		o.noteAnswer("call", "", errors.New(answer))
	} else {
		o.noteAnswer("call", answer, nil)
	}

	return o
}

func TestJudgeCountsOnlyLossesThatRepeat(t *testing.T) {
	type runs = []*outcome
	evicting := place{full: true, evicts: true}

	for name, tc := range map[string]struct {
		place        place
		ours, theirs runs
		want         string // the start of the only finding
	}{
		"equal":                   {ours: runs{ran(2, 30, "right")}, theirs: runs{ran(2, 30, "right")}},
		"more failures":           {ours: runs{ran(3, 1, "right"), ran(5, 1, "right")}, theirs: runs{ran(2, 1, "right")}, want: "LOST to old: [3 5] calls"},
		"more failures only once": {ours: runs{ran(9, 1, "right"), ran(2, 1, "right")}, theirs: runs{ran(2, 1, "right")}},
		"slower":                  {ours: runs{ran(0, 31, "right")}, theirs: runs{ran(0, 10, "right")}, want: "LOST to old: p99"},
		"slower, but quick":       {ours: runs{ran(0, 19, "right")}, theirs: runs{ran(0, 1, "right")}},
		"less than three times":   {ours: runs{ran(0, 290, "right")}, theirs: runs{ran(0, 100, "right")}},

		"a refusal behind a gain":       {ours: runs{ran(0, 1, "refused")}, theirs: runs{ran(5, 1, "right")}, want: "LOST to old: call fails"},
		"a refusal for a wrong answer":  {ours: runs{ran(0, 1, "refused")}, theirs: runs{ran(0, 1, "other")}},
		"the release's wrong answer":    {ours: runs{ran(0, 1, "other")}, theirs: runs{ran(0, 1, "other")}, want: "WRONG: call gave other"},
		"one wrong answer":              {ours: runs{ran(0, 1, "right"), ran(0, 1, "other")}, theirs: runs{ran(0, 1, "right")}, want: "WRONG"},
		"one eviction":                  {place: evicting, ours: runs{ran(0, 1, "other"), ran(0, 1, "right")}, theirs: runs{ran(0, 1, "right")}},
		"always wrong beside evictions": {place: evicting, ours: runs{ran(0, 1, "other"), ran(0, 1, "other")}, theirs: runs{ran(0, 1, "right")}, want: "WRONG"},
	} {
		tried := trial{drawnCase: drawnCase{place: tc.place}, candidate: "new", valkey: "Valkey"}
		tried.runs = map[string]runs{"new": tc.ours, "old": tc.theirs, "Valkey": {ran(0, 1, "right")}}

		findings := tried.judge(build{name: "old"})
		if len(findings) != min(len(tc.want), 1) || !strings.HasPrefix(strings.Join(findings, ""), tc.want) {
			t.Errorf("%s: the findings are %q, want %q", name, findings, tc.want)
		}
	}
}

func TestSeedsDrawEveryNeighbourAtEveryEntrance(t *testing.T) {
	drawn := map[string]bool{}

	for seed := range uint64(2000) {
		c := drawCase(seed)
		drawn[fmt.Sprint(c.kind, c.place.entrance, c.place.unsharded)] = true

		if first, again := fmt.Sprintf("%#v", c), fmt.Sprintf("%#v", drawCase(seed)); first != again {
			t.Fatalf("seed %d draws %s, and then %s; want the same", seed, first, again)
		}
	}

	if want := 5 * len(kinds); len(drawn) != want { // each kind of proxy has both placements
		t.Errorf("%d pairs were drawn, want all %d", len(drawn), want)
	}
}
