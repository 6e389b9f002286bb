package main

import (
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/machines"
)

func TestASeedDrawsAllKindsOftenOnOneMachine(t *testing.T) {
	faults := drawFaults(7, 100, minNodes)
	if fmt.Sprint(faults[:10]) != fmt.Sprint(drawFaults(7, 10, minNodes)) || fmt.Sprint(faults) == fmt.Sprint(drawFaults(8, 100, minNodes)) {
		t.Error("the faults do not follow from the seed alone")
	}

	perKind := map[machines.Fault]int{}
	pairs := 0
	again := 0
	shorter := 0
	longer := 0
	for i, f := range faults {
		perKind[f.kind]++
		if (i > 0) && (max(f.machine, faults[i-1].machine) < minNodes) { // the spare machine is hit only in its moves
			pairs++
			if f.machine == faults[i-1].machine {
				again++
			}
		}
		if f.length < shortLockTTL {
			shorter++
		}
		if f.length > shortSessionTTL {
			longer++
		}
	}

	if len(perKind) != len(machines.Faults) || 100*again < 50*pairs || 100*again > 85*pairs || shorter < 25 || longer < 25 {
		t.Errorf("kinds %v; %d of %d on the same machine; %d shorter and %d longer than the short TTLs", perKind, again, pairs, shorter, longer)
	}
}

func TestHalfOfTheFaultsHaveAMoveOfEveryKind(t *testing.T) {
	for _, nodes := range []int{minNodes, 5} {
		perKind := map[moveKind]int{}
		ofOthers := 0

		for _, f := range drawFaults(7, 160, nodes) {
			perKind[f.move.kind]++
			if (f.move.kind != atRest) && (f.machine != f.move.machine) {
				ofOthers++
			}
			if spares := perKind[join] - perKind[drain]; (spares < 0) || (spares > 1) {
				t.Fatalf("after %v the cluster has %d spare machines, want one at most", f, spares)
			}

			parsed, err := parseFaults(f.String(), nodes)
			if err != nil || *parsed[0] != *f {
				t.Errorf("%v is read as %v: %v", f, parsed, err)
			}
		}

		want := map[moveKind]int{atRest: 80, join: 20, drain: 20, comeback: 20, rollout: 20}
		if !maps.Equal(perKind, want) || (ofOthers < 15) || (ofOthers > 40) {
			t.Errorf("the moves are %v, and %d faults hit another machine; want %v, and about a third", perKind, ofOthers, want)
		}
	}
}

func TestWrongOptionsAreRefused(t *testing.T) {
	for _, args := range []string{
		"-seeds x", "-seeds ,", "-faults 0", "-busy -1", "-sessions 3", "7",
		"-script flood:1:1s", "-script freeze:4:1s", "-script freeze:0:1s", "-script freeze:1", "-script freeze:1:long",
		"-nodes 2", "-nodes 99", "-users-after -1s", "-script freeze:1:1s@", "-script freeze:1:1s@dance:1:1s", "-script freeze:1:1s@join:2:1s",
		"-script freeze:1:1s@return:4:1s", "-script freeze:4:1s@return:1:1s", "-script freeze:5:1s@join:5:1s",
	} {
		if _, err := parseOptions(strings.Fields(args), io.Discard); err == nil {
			t.Errorf("%s is accepted", args)
		}
	}
}
