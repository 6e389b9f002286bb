package controlapi

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

func TestStatusRemembersALostMember(t *testing.T) {
	now := 2 * recallFor.Milliseconds()
	died := func(name string, at int64) Event {
		return Event{Kind: "member", Node: name, Addr: name + ":1", Text: TextDead, AtMS: at}
	}
	var s Status
	s.Recall([]Node{{ID: "back"}, {ID: "new", Addr: "replaced:1"}}, []Event{died("long ago", 0), died("back", now), died("replaced", now),
		died("drained", now), {Kind: "member", Node: "drained", Text: "has left", AtMS: now}, died("gone", now), died("gone", now)}, now)
	if !slices.Equal(s.Lost, []string{"gone:1"}) || len(s.Notes) != 1 {
		t.Errorf("%q, %q", s.Lost, s.Notes)
	}
}

func TestSmallNodeIsToldItsWeight(t *testing.T) {
	nodes := []Node{{Addr: "small", Weight: 1, Figures: Figures{MemoryLimit: 32}}, {Weight: 2, Figures: Figures{MemoryLimit: 256}}, {Weight: 1}}
	if got := MemoryNote(&nodes[0], nodes); !strings.Contains(got, "cluster weight small 0.25`") {
		t.Errorf("%q", got)
	}
	nodes[0].Weight = 0.25
	for i := range nodes {
		if got := MemoryNote(&nodes[i], nodes); got != "" {
			t.Errorf("%q", got)
		}
	}
}

func TestSmallReplicaIsToldOfMemoryAndNotOfWeight(t *testing.T) {
	nodes := []Node{
		{Addr: "small", Role: RoleReplica, Weight: 1, Figures: Figures{MemoryLimit: 32}},
		{Addr: "first", Role: RolePrimary, Weight: 1, Figures: Figures{MemoryLimit: 256}},
		{Addr: "large", Role: RoleReplica, Weight: 1, Figures: Figures{MemoryLimit: 1024}},
	}

	if got := MemoryNote(&nodes[0], nodes); !strings.Contains(got, "small has less memory than the primary, first") {
		t.Errorf("want a note on its memory, got %q", got)
	}
	if got := MemoryNote(&nodes[1], nodes) + MemoryNote(&nodes[2], nodes); got != "" {
		t.Errorf("want no note on the others, got %q", got)
	}
}

func TestStopObstacles(t *testing.T) {
	for want, f := range map[string]Figures{"data-dir": {DrainLimitMS: 1}, "moving": {DrainLimitMS: 1, KeepsEntries: true, ChangesOpen: 1}} {
		if got := StopObstacles([]Node{{Answers: true, State: "active", Figures: f}}, true); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// judged is the status of three sound members a, b and c with these figures, as a gives it.
func judged(figures ...Figures) Status {
	var nodes []Node
	told := map[string][]SettingValue{}
	for i, f := range figures {
		name := "abc"[i : i+1]
		f.Serving = ring.Slots
		nodes = append(nodes, Node{ID: name, Addr: name, Health: "alive", Answers: true, Figures: f})
		told[name] = []SettingValue{{"replicas", strconv.Itoa(f.Replicas)}, {"after-crash", f.AfterCrash}}
	}

	s := Status{View: figures[0].View, SlotsOwned: ring.Slots}
	s.Judge(nodes, figures[0].PinsDigest)
	s.NoteDifferences(Differences([]SharedSetting{{Name: "replicas"}, {Name: "after-crash"}}, nodes, told))

	return s
}

func TestNodeThatWasBehindBlamedAllOthers(t *testing.T) {
	for want, own := range map[string]Figures{"a has view 1": {View: "1"}, "a knows other pins": {PinsDigest: "1"}} {
		if s := judged(own, Figures{}, Figures{}); s.State != StateDegraded || !slices.Equal(s.Problems, []string{want}) {
			t.Errorf("%s, %q; want %q", s.State, s.Problems, want)
		}
	}
}

func TestStatusWarnsWhileAfterCrashDiffers(t *testing.T) {
	keep := Figures{Replicas: 1, AfterCrash: AfterCrashKeep}
	fade := Figures{Replicas: 1, AfterCrash: AfterCrashFade}

	for _, tc := range []struct {
		status Status
		want   string
	}{
		{judged(keep, keep, fade), "(fade on c; keep on a and 1 more)"},
		{judged(keep, keep, keep), ""},
	} {
		notes := strings.Join(tc.status.Notes, "\n")
		if !strings.Contains(notes, tc.want) || (notes == "") != (tc.want == "") || tc.status.State != StateOK {
			t.Errorf("%s, %q; want %q", tc.status.State, notes, tc.want)
		}
	}
}
