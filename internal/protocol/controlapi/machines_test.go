package controlapi

import (
	"slices"
	"testing"
)

func TestOnlyNodesOfOneMachineAddUp(t *testing.T) {
	on := func(machine string, gb int64) Node {
		return Node{Addr: machine + ":1", Figures: Figures{Machine: machine, MachineMemory: 24 << 30, MemoryLimit: gb << 30}}
	}

	got := OvercommitNotes([]Node{on("a", 14), on("b", 12), on("a", 14), on("b", 12), on("c", 14), on("", 14), on("", 14)})
	want := []string{"the 2 nodes on the machine of a:1 may take 28gb together, but it has 24gb: lower their max-memory"}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}
