package main

import (
	"io"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

func TestMedian(t *testing.T) {
	for _, tt := range []struct {
		values         []float64
		mid, low, high float64
	}{
		{[]float64{3, 1, 2, 5, 4, 6}, 3.5, 1, 6},
		{[]float64{10, 9, 8, 7, 6, 5, 4, 3, 2, 1}, 5.5, 2, 9},
		{[]float64{1, 1, 1, 1, 1, 1, 1}, 1, 1, 1},
	} {
		if mid, low, high := median(tt.values); mid != tt.mid || low != tt.low || high != tt.high {
			t.Errorf("%v: %v [%v, %v]", tt.values, mid, low, high)
		}
	}
	sum := 0.0
	for k := range 13 {
		sum += binomial(12, k)
	}
	if math.Abs(sum-1) > 1e-9 {
		t.Errorf("probabilities sum up to %v", sum)
	}
}

func TestCPUTime(t *testing.T) {
	before, err := servers.CPUTime(os.Getpid())
	if err != nil {
		t.Skip(err)
	}
	for after := before; after == before; {
		if after, err = servers.CPUTime(os.Getpid()); err != nil || after < before {
			t.Fatal(after, before, err)
		}
	}
}

func TestFaults(t *testing.T) {
	for _, args := range [][]string{{}, {"-a", "x", "-pairs", "2"}, {"-a", "x", "-server-cpu", "1"}, {"-a", "x", "-block", "1ms"},
		{"-a", "x", "-conns", "0"}, {"-a", "x", "-reads", "101"}, {"-a", "x", "-loads", "gte"}, {"-a", "x", "-loads", "stock-2000"},
		{"-a", "x", "-loads", "connect-2000"}} {
		if err := run(args, io.Discard, io.Discard); err == nil {
			t.Errorf("%q is accepted", args)
		}
	}
}

// A server against itself.
func TestPair(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Setenv("PATH", redistest.PathWith(t, "redis-server", "taskset"))
	line := "redis-server --save '' --bind 127.0.0.1 --port {port}"
	o := options{commands: []string{line, line}, load: load{conns: 4, pipeline: 8, size: 64, keys: 1000, reads: 80},
		block: 100 * time.Millisecond, pairs: minPairs, serverCPU: 0, clientCPU: 1}
	paced, _ := o.load.named("2000-x1")
	mixed, _ := o.load.named("tls-script-connect")
	all, err := o.measure(io.Discard, o.load, paced, mixed)
	if err != nil {
		if strings.Contains(err.Error(), "pin") {
			t.Skip(err)
		}
		t.Fatal(err)
	}
	if rate := all[1][0].Rate[0]; rate <= 0 || rate > 2500 {
		t.Errorf("asked for 2000 requests a second, got %.0f", rate)
	}
	if r := all[2][0]; r.P50[0] <= 0 || r.P99[1] < r.P50[1] {
		t.Errorf("scripts on new TLS connections: %+v", r)
	}
	r := all[0][0]
	if r.Low > r.Ratio || r.Ratio > r.High || r.CPU[0] <= 0 || r.Rate[1] <= 0 || len(r.Ratios) != minPairs {
		t.Errorf("%+v", r)
	}
}
