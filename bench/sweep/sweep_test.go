package main

import (
	"bufio"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// unmeasured gives the reason for each data command that has no recipe.
var unmeasured = map[string]string{
	"delprefix": "no peer has it; bench/prefix compares it with SCAN and UNLINK",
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

func TestBadRepliesAreFoundAndReadToTheirEnd(t *testing.T) {
	for _, c := range []struct {
		replies        string
		allowZero, bad bool
	}{
		{"+OK\r\n*2\r\n$4\r\n-a\r\n\r\n:1\r\n", false, false},
		{"-ERR no\r\n+OK\r\n", true, true},
		{"*2\r\n-OOM\r\n:1\r\n:1\r\n", true, true},
		{"$-1\r\n:1\r\n", false, true},
		{":1\r\n*0\r\n", false, true},
		{"*-1\r\n:0\r\n", true, false},
	} {
		r := bufio.NewReader(strings.NewReader(c.replies))
		err := skipReplies(r, 2, c.allowZero)
		if (err != nil) != c.bad || isBadReply(err) != c.bad || r.Buffered() > 0 {
			t.Errorf("%q: error %v, with %d bytes unread", c.replies, err, r.Buffered())
		}
	}
}

func TestRefusalsAreNoMeasurements(t *testing.T) {
	cells := compare(cell{Name: "GET"}, []*entrant{
		{server: &server{name: single}, samples: []float64{100, 900, 200}},
		{server: &server{name: member}, samples: []float64{1}, refusal: badReply("CROSSSLOT")},
		{server: &server{name: "slow", peer: true}, samples: []float64{800, 800, 800}},
		{server: &server{name: "fast", peer: true}, samples: []float64{200, 200, 400}},
		{server: &server{name: "old", peer: true}, samples: []float64{1}, refusal: badReply("ERR unknown command")},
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
