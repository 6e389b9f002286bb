package cli

import (
	"encoding/json"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/workload"
)

// benchTarget starts a node and returns it with its address.
func benchTarget(t *testing.T) (*process, string) {
	t.Helper()
	addr := devAddr(freePorts(t, 1))
	return start(t, command(t, nil, "serve", "--addr", addr, "--max-memory", "64mb")), addr
}

func benchReport(t *testing.T, out string) workload.LoadReport {
	t.Helper()
	var r workload.LoadReport
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return r
}

// untilLoaded waits until a load has stored its 1000 keys and sent as many requests
// as that again: it is under way then, however late the process began.
func untilLoaded(t *testing.T, addr string) {
	t.Helper()
	until(t, "the load is under way", func() bool {
		const field = "total_commands_processed:"
		info := bulk(t, addr, "INFO stats")
		value, _, _ := strings.Cut(info[strings.Index(info, field)+len(field):], "\r\n")
		n, err := strconv.Atoi(value)
		if err != nil {
			t.Fatalf("%v: %s", err, info)
		}
		return n > 2000
	})
}

// A node that stops for 100 ms shows in p99.9, although few requests were on their way.
func TestBenchShowsAStop(t *testing.T) {
	const stop = 100 * time.Millisecond
	node, addr := benchTarget(t)
	cmd := command(t, nil, "bench", "--rate", "2000", "--conns", "8", "--keys", "1000", "--warmup", "0s", "--duration", "5s", "-o", "json", addr)
	var out strings.Builder
	cmd.Stdout = &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	untilLoaded(t, addr)
	if err := node.cmd.Process.Signal(freezeSignal); err != nil {
		t.Fatal(err)
	}
	<-time.After(stop)
	if err := node.cmd.Process.Signal(thawSignal); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	r := benchReport(t, out.String())
	// 200 of 10000 were due meanwhile; 10, 0.1 %, within its first 5 ms.
	// Whether all are answered in time depends on the machine; TestLoadShowsStalls checks it in virtual time.
	if r.All.P999 < 90e3 || r.All.Requests < 9900 || r.All.Requests > 10100 || r.Errors > 0 || r.Misses > 0 {
		t.Errorf("%+v", r)
	}
	node.stop(t, syscall.SIGTERM)
}

// The table of a load that Ctrl-C ends says so.
func TestBenchInterrupted(t *testing.T) {
	node, addr := benchTarget(t)
	cmd := command(t, nil, "bench", "--rate", "1000", "--keys", "1000", "--warmup", "0s", "--duration", "1h", addr)
	var out strings.Builder
	cmd.Stdout = &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	untilLoaded(t, addr)
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"P99.99", "GET", "SET", "interrupted", "1000 asked for", "hits"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, out.String())
		}
	}
	node.stop(t, syscall.SIGTERM)
}

func TestBenchFaults(t *testing.T) {
	for _, args := range [][]string{{"--reads", "101"}, {"--size", "x"}, {"--size", "9-"}, {"nowhere"}, {"--zipf", "1"}, {"--conns", "-1"}, {"--duration", "0s"}, {"--tls-ca", "missing"}, {"--tls", "--tls-ca", "missing"},
		{"--tls", "--insecure", "--tls-name", "x"}, {"--tls", "--tls-cert", "missing", "--tls-key", "missing"}} {
		_, stderr := runTo(t, exitUsage, command(t, nil, append([]string{"bench"}, args...)...))
		if stderr == "" {
			t.Errorf("%q: nothing is said", args)
		}
	}
}
