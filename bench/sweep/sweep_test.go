package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

// unmeasured gives the reason for each data command that has no recipe.
var unmeasured = map[string]string{
	"delprefix": "no peer has it",
	"script":    "it manages scripts, and touches no key",
	"wait":      "it only waits",
}

func TestEveryDataCommandHasARecipe(t *testing.T) {
	measured := map[string]bool{}
	for _, l := range allLoads() {
		for _, words := range commands(l.do) {
			measured[strings.ToLower(words[0])] = true
		}
	}

	for _, c := range command.All() {
		touchesData := c.Flags.Has(command.Write) || c.Flags.Has(command.ReadOnly) ||
			slices.Contains([]string{"generic", "scripting", "transactions"}, c.Group)
		if touchesData && !c.Flags.Has(command.Internal) && measured[c.Name] == (unmeasured[c.Name] != "") {
			t.Errorf("%s needs either a recipe in bench/sweep or a reason in unmeasured", c.Name)
		}
	}
}

func TestCellsHaveDistinctNames(t *testing.T) {
	seen := map[string]bool{}
	for _, l := range allLoads() {
		if seen[l.String()] {
			t.Errorf("two recipes are called %q; give one a note", l)
		}
		seen[l.String()] = true
	}
}

func TestRefusalsAreNoMeasurements(t *testing.T) {
	cells := compare(cell{Name: "GET"}, []*entrant{
		{server: &server{name: single}, samples: []float64{100, 900, 200}},
		{server: &server{name: member}, samples: []float64{1}, refusal: loadconn.Refusal("CROSSSLOT")},
		{server: &server{name: "slow", peer: true}, samples: []float64{800, 800, 800}},
		{server: &server{name: "fast", peer: true}, samples: []float64{200, 200, 400}},
		{server: &server{name: "old", peer: true}, samples: []float64{1}, refusal: loadconn.Refusal("ERR unknown command")},
	})
	cells = append(cells, cell{Name: "SET", Node: single, Ratio: 8})
	worstFirst(cells)

	var printed string
	for _, table := range (results{CPU: cells}).tables(0) {
		printed += strings.Join(strings.Fields(table.String()), " ")
	}
	for _, want := range []string{
		"| all | 2.00 | 1 | 0 | 0 | 0 | 0 | 0 | 1 |",
		"8.00 | | GET | 200 | 200 | 800 | 0.50 |",
		"| GET | member | CROSSSLOT |",
	} {
		if !strings.Contains(printed, want) {
			t.Errorf("%q is missing in %s", want, printed)
		}
	}
}
