package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/bench/internal/servers"
)

// The medians alone, 20 and 20, would call these equal.
func TestRatioIsOfNeighbouringTurns(t *testing.T) {
	own := []cost{{CPU: 10, Switches: 1}, {CPU: 20, Switches: 1}, {CPU: 30, Switches: 3}}
	peer := []cost{{CPU: 20, Switches: 2}, {CPU: 40, Switches: 2}, {CPU: 10, Switches: 2}}

	tables := newTables(options{})
	tables.add("row", []servers.Product{{Name: "own"}, {Name: "peer"}}, [][]cost{own, peer})

	if want := []string{"row", "20.0", "0.50", "1.00", "2.00"}; !slices.Equal(tables.cpu.Rows[0], want) {
		t.Errorf("got %q, want %q", tables.cpu.Rows[0], want)
	}
}

func TestNothingMeasuredIsAnError(t *testing.T) {
	for args, want := range map[string]string{"-only nothing": "matches no load", "-turns 0": "at least 1", "-ringcache ./missing": "ring-cache"} {
		if err := run(strings.Fields(args), io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}
