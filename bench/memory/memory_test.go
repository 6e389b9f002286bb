package main

import (
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

func peer(t *testing.T, program string) []servers.Product {
	p, err := servers.Peer(redistest.Program(t, program))
	if err != nil {
		t.Fatal(err)
	}

	return []servers.Product{p}
}

// TestServers fills the servers of this machine with a few items.
func TestServers(t *testing.T) {
	for _, name := range []string{"redis-server", "memcached"} {
		t.Run(name, func(t *testing.T) {
			o := options{shapes: []shape{{16, 16}}, counts: []int{20_000, 50_000}, ttls: []time.Duration{0, time.Hour}, limit: 256, smallest: 1, settle: 1, processes: 1}
			if name == "memcached" {
				o.ttls = o.ttls[:1]
			}
			results, err := measure(o, peer(t, name))
			if err != nil {
				t.Fatal(err)
			}
			if len(results) != 2*len(o.ttls) {
				t.Fatalf("%d results", len(results))
			}
			for _, r := range results {
				if r.Items < 20_000 || r.Overhead < 20 || r.Overhead > 1000 {
					t.Errorf("%+v", r)
				}
			}
			if got := table(o, results); len(got.Rows) != len(o.ttls) || got.Rows[0][1] == "" {
				t.Errorf("table %+v", got)
			}
		})
	}
}

func TestTooSmallLimit(t *testing.T) {
	o := options{shapes: []shape{{16, 1000}}, counts: []int{50_000}, ttls: []time.Duration{0}, limit: 2, smallest: 1, settle: 1, processes: 1}
	if _, err := measure(o, peer(t, "memcached")); err == nil || !strings.Contains(err.Error(), "holds") {
		t.Errorf("a server that evicted was measured: %v", err)
	}
}

func TestParse(t *testing.T) {
	if got, err := spread(1000, 2000, 5); err != nil || !slices.Equal(got, []int{1000, 1250, 1500, 1750, 2000}) {
		t.Errorf("spread = %v, %v", got, err)
	}
	if got, err := spread(7, 7, 1); err != nil || !slices.Equal(got, []int{7}) {
		t.Errorf("spread of one = %v, %v", got, err)
	}
	for _, args := range [][]string{{"-shapes", "1+1"}, {"-shapes", "x"}, {"-from", "0"}, {"-ttl", "1s"}, {"-ttl", "x"}, {"-o", "xml"}, {"-peer", "./missing"}} {
		if err := run(args, io.Discard, io.Discard); err == nil {
			t.Errorf("%v was accepted", args)
		}
	}
}

func TestItem(t *testing.T) {
	for _, sh := range []shape{{12, 1}, {16, 16}, {40, 270}} {
		it := newItem(sh)
		it.set(1234567)
		a := string(it.key)
		it.set(1234568)
		if b := string(it.key); a == b || len(a) != sh.Key || !strings.HasSuffix(a, "000001234567") {
			t.Errorf("%v: keys %q and %q", sh, a, b)
		}
	}
}

func TestJSON(t *testing.T) {
	var b bytes.Buffer
	out := report.Output{Format: "json", W: &b}
	if err := out.Write(report.Machine{}, []result{{Server: "x", Shape: shape{16, 16}, Overhead: 1.5}}); err != nil {
		t.Fatal(err)
	}
	if !json.Valid(b.Bytes()) || !strings.Contains(b.String(), `"overhead_bytes": 1.5`) {
		t.Error(b.String())
	}
}

func TestTableShowsBestAndWorstProcess(t *testing.T) {
	var results []result
	for _, b := range []float64{15, 32, 17, 16} {
		results = append(results, result{Server: "x", Overhead: b})
	}
	if got := table(options{counts: []int{1, 2}, processes: 2}, results).Rows; got[0][1] != "17.0 to 32.0" {
		t.Error(got)
	}
}
