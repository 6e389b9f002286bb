package cutover

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func wantHazards(t *testing.T, hazards []controlapi.Hazard, want ...string) {
	t.Helper()
	var lines []string
	for _, h := range hazards {
		lines = append(lines, describe(h))
	}
	wantLines(t, lines, want...)
}

// wantLines checks that there is one line for each text.
func wantLines(t *testing.T, lines []string, want ...string) {
	t.Helper()
	all := strings.Join(lines, "\n")
	for _, text := range want {
		if !strings.Contains(all, text) {
			t.Errorf("no line has %q:\n%s", text, all)
		}
	}
	if len(lines) != len(want) {
		t.Errorf("%d lines, want %d:\n%s", len(lines), len(want), all)
	}
}

// An interrupted copy has reached the keys that SCAN lists first.
func TestInterruptedCopyLooksComplete(t *testing.T) {
	copied := slices.Repeat([]resp.Value{{Kind: resp.Bulk, Str: []byte("copied")}}, maxListed)
	answers := map[string]resp.Value{
		"scan":      {Elems: []resp.Value{{Kind: resp.Bulk, Str: []byte("1")}, {Elems: copied}}},
		"randomkey": {Kind: resp.Bulk, Str: []byte("left")},
		"exists":    {Kind: resp.Integer},
		"pttl":      {Kind: resp.Integer, Int: -1},
		"type":      {Kind: resp.SimpleString, Str: []byte("string")},
	}
	hazards := leftInOld(func(_ proxy.Side, cmds []proxy.Command) (replies []resp.Value) {
		for _, c := range cmds {
			reply := answers[c.Spec.Name]
			if c.Spec.Name == "exists" && string(c.Args[1]) == "copied" {
				reply.Int = 1
			}
			replies = append(replies, reply)
		}
		return replies
	}, &importer.Window{})
	wantHazards(t, hazards, `in a sample; "left")`)
}

func TestForecastIsBounded(t *testing.T) {
	p := New(0, 0)
	for i := range 2 * maxScripts {
		p.Observe(pipeline(fmt.Sprintf("eval redis.call('new%d') 0", i))[0], false)
	}
	if len(p.forecast.seen) != maxFindings || len(p.scripts.byDigest) != maxScripts {
		t.Errorf("%d findings, %d scripts", len(p.forecast.seen), len(p.scripts.byDigest))
	}
	for _, c := range pipeline("get k; set k v ex 10; mset a 1 b 2") {
		if n := testing.AllocsPerRun(10, func() { p.Observe(c, false) }); n > 0 {
			t.Errorf("%s: %v allocations", c.Args, n)
		}
	}
}
