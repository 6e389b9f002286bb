package controlapi

import (
	"strconv"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// TestPlanOrigin: reads of a node are spread over its keys.
func TestPlanOrigin(t *testing.T) {
	a, b := topology.NodeID{1}, topology.NodeID{2}
	nodes := []Node{
		{ID: a.String(), Answers: true, Figures: Figures{Keys: 1000, HitsPerSecond: 400, MissesPerSecond: 10}},
		{ID: b.String(), Answers: true, Figures: Figures{Keys: 500, HitsPerSecond: 100, MissesPerSecond: 5}},
	}
	var p Plan
	moving := map[topology.NodeID]int64{a: 250, b: 500}
	planOrigin(&p, nodes, moving)
	want := Origin{HitsPerSecond: 500, Now: 15, Moving: 200, Expected: 215, Worst: 215}
	if p.Origin != want {
		t.Errorf("got %+v, want %+v", p.Origin, want)
	}
	for i := range nodes {
		nodes[i].Figures.Transfers, nodes[i].Figures.KeysLimit, nodes[i].Figures.BytesLimit = true, 50, 1000
	}
	p = Plan{Moves: []Move{{From: a.String(), To: b.String(), Keys: 100, Bytes: 3000}, {From: b.String(), To: a.String(), Keys: 10, Bytes: 10}}}
	planOrigin(&p, nodes, moving)
	want.Expected = 15
	if p.Origin != want {
		t.Errorf("got %+v, want %+v", p.Origin, want)
	}
	planTime(&p, nodes)
	if p.DurationMS != 3000 || p.KeysLimit != 50 {
		t.Errorf("%d ms at %g keys/s", p.DurationMS, p.KeysLimit)
	}
}

func TestPlanThatWarnedOfEvictionPredictedNoMisses(t *testing.T) {
	var members []topology.Member
	var nodes []Node
	for i := range byte(2) {
		m := topology.Member{ID: topology.NodeID{i + 1}, Host: "h", Port: 7001 + uint16(i), State: topology.Active, Weight: 1, Boot: 1, Sequence: 1}
		members = append(members, m)
		nodes = append(nodes, Node{ID: m.ID.String(), Answers: true,
			Figures: Figures{Transfers: true, Keys: ring.Slots / 2, MemoryLimit: ring.Slots * 75, HitsPerSecond: 500, MissesPerSecond: 5}})
	}
	place := func(members []topology.Member) (*topology.View, error) {
		return topology.NewView(topology.Params{}, nil, members, nil)
	}
	view, err := place(members)
	if err != nil {
		t.Fatal(err)
	}
	proposal, err := Planner{View: view, Place: place}.Propose([]string{"REMOVE", "h:7002"})
	if err != nil {
		t.Fatal(err)
	}
	all := new(SlotContents)
	for slot := range all.Counts {
		all.Counts[slot].Keys, all.Counts[slot].Bytes = 1, 100
	}
	p := proposal.Plan(nodes, all)
	if len(p.Warnings) != 1 || p.KeysEvicted != ring.Slots/4 || p.Origin.Expected != 10+250 || p.Origin.Worst < p.Origin.Expected {
		t.Errorf("%q, %d keys evicted, %+v", p.Warnings, p.KeysEvicted, p.Origin)
	}
}

func TestPlanWithoutLimits(t *testing.T) {
	nodes := []Node{{Answers: true, Figures: Figures{Transfers: true, KeysLimit: NoKeysLimit, BytesLimit: NoBytesLimit}}}

	var p Plan
	for taker, want := range []int64{10_000, 10_000, 15_000} {
		p.Moves = append(p.Moves, Move{From: "giver", To: string(rune('a' + taker)), Keys: 1_000_000})
		planTime(&p, nodes)
		if p.DurationMS != want || !p.Adaptive {
			t.Errorf("%d takers: %d ms, want %d; adaptive: %v", taker+1, p.DurationMS, want, p.Adaptive)
		}
	}
}

func TestPlanAdvisesBySize(t *testing.T) {
	for _, c := range []struct{ nodes, tokens, notes int }{{12, 160, 0}, {24, 160, 1}, {48, 32, 0}, {60, 32, 1}, {60, 160, 2}} {
		place := func(members []topology.Member) (*topology.View, error) {
			return topology.NewView(topology.Params{Tokens: c.tokens}, nil, members, nil)
		}
		v, err := place([]topology.Member{{ID: topology.NodeID{1}, Host: "h", Port: 7001, State: topology.Active, Weight: 1, Boot: 1, Sequence: 1}})
		if err != nil {
			t.Fatal(err)
		}

		p, err := Planner{View: v, Place: place}.Propose([]string{"ADD", "COUNT", strconv.Itoa(c.nodes - 1)})
		if err != nil {
			t.Fatal(err)
		}
		if notes := p.Plan(nil, new(SlotContents)).Notes; len(notes) != c.notes {
			t.Errorf("%+v: %q", c, notes)
		}
	}
}
