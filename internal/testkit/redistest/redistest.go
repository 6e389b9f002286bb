// Package redistest owns the servers that a test starts, such as Redis. Unlike clustertest it never
// imports a node, so the tests of any package can use it. Parallel tests may call it.
package redistest

import (
	"net"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// Start runs a server until the test ends, or skips the test if it is not installed. {port}
// in its arguments stands for a free port.
func Start(tb testing.TB, binary string, args ...string) *proc.Process {
	tb.Helper()
	binary = Program(tb, binary)
	addr, err := proc.FreeAddr("127.0.0.1")
	if err != nil {
		tb.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(addr)
	spec := proc.Spec{Binary: binary, Addr: addr, Dir: tb.TempDir()}
	for _, arg := range args {
		spec.Args = append(spec.Args, strings.ReplaceAll(arg, "{port}", port))
	}
	group := new(proc.Group)
	tb.Cleanup(group.Close)
	p, err := group.Start(tb.Context(), spec)
	if err != nil {
		tb.Fatal(err)
	}
	return p
}

// StartRedis is Start for a redis-server that saves nothing by itself.
func StartRedis(tb testing.TB, args ...string) *proc.Process {
	tb.Helper()
	return StartRedisLike(tb, "redis-server", args...)
}

// StartRedisLike is StartRedis for any server that takes the flags of Redis.
func StartRedisLike(tb testing.TB, binary string, args ...string) *proc.Process {
	tb.Helper()
	return Start(tb, binary, append([]string{"--port", "{port}", "--bind", "127.0.0.1", "--save", ""}, args...)...)
}
