//go:build integration

package cli

import (
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// Any server that speaks RESP will do, with a password too.
func TestBenchOnRedis(t *testing.T) {
	addr := redistest.StartRedis(t, "--requirepass", "secret").Addr
	args := []string{"bench", "--rate", "0", "--pipeline", "8", "--conns", "4", "--keys", "500", "--zipf", "0.9", "--size", "10-1kb", "--ttl", "1h",
		"--warmup", "0s", "--duration", "1s", "-o", "json", addr}
	out, _ := runTo(t, exitOK, command(t, []string{"RINGCACHE_PASSWORD=secret"}, args...))
	if r := benchReport(t, out); r.Cluster || r.All.Requests < 100 || r.Misses > 0 || r.Errors > 0 || r.Target != 0 {
		t.Errorf("%+v", r)
	}
	runTo(t, exitFailed, command(t, nil, args...))
}
