package main

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/machines"
)

func TestASeedDrawsAllKindsOftenOnOneMachine(t *testing.T) {
	faults := drawFaults(7, 100)
	if fmt.Sprint(faults[:10]) != fmt.Sprint(drawFaults(7, 10)) || fmt.Sprint(faults) == fmt.Sprint(drawFaults(8, 100)) {
		t.Error("the faults do not follow from the seed alone")
	}

	perKind := map[machines.Fault]int{}
	again := 0
	shorter := 0
	longer := 0
	for i, f := range faults {
		perKind[f.kind]++
		if i > 0 && f.machine == faults[i-1].machine {
			again++
		}
		if f.length < shortLockTTL {
			shorter++
		}
		if f.length > shortSessionTTL {
			longer++
		}

		parsed, err := parseFaults(f.String())
		if err != nil || *parsed[0] != *f {
			t.Errorf("%v is read as %v: %v", f, parsed, err)
		}
	}

	if len(perKind) != len(machines.Faults) || again < 50 || again > 85 || shorter < 25 || longer < 25 {
		t.Errorf("kinds %v; %d on the same machine; %d shorter and %d longer than the short TTLs", perKind, again, shorter, longer)
	}
}

func TestWrongOptionsAreRefused(t *testing.T) {
	for _, args := range []string{
		"-seeds x", "-seeds ,", "-faults 0", "-busy -1", "-sessions 3", "7",
		"-script flood:1:1s", "-script freeze:4:1s", "-script freeze:0:1s", "-script freeze:1", "-script freeze:1:long",
	} {
		if _, err := parseOptions(strings.Fields(args), io.Discard); err == nil {
			t.Errorf("%s is accepted", args)
		}
	}
}
