package clustertest

import (
	"context"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/child"
	"github.com/ringcache/ringcache/internal/link"
	"github.com/ringcache/ringcache/internal/resp"
)

// StartProgram runs a server until the test ends, or skips the test if it is not installed. {port}
// in its arguments stands for a free port.
func StartProgram(tb testing.TB, binary string, args ...string) *child.Process {
	tb.Helper()
	if _, err := exec.LookPath(binary); err != nil {
		tb.Skip(err)
	}
	addr, err := child.FreeAddr("127.0.0.1")
	if err != nil {
		tb.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(addr)
	spec := child.Spec{Binary: binary, Addr: addr, Dir: tb.TempDir()}
	for _, arg := range args {
		spec.Args = append(spec.Args, strings.ReplaceAll(arg, "{port}", port))
	}
	group := new(child.Group)
	tb.Cleanup(group.Close)
	p, err := group.Start(tb.Context(), spec)
	if err != nil {
		tb.Fatal(err)
	}
	return p
}

// StartRedis is StartProgram for a redis-server that saves nothing by itself.
func StartRedis(tb testing.TB, args ...string) *child.Process {
	tb.Helper()
	return StartProgram(tb, "redis-server", append([]string{"--port", "{port}", "--bind", "127.0.0.1", "--save", ""}, args...)...)
}

// Talk connects to a server, and returns a function that sends it a command. The first argument
// of that is split at spaces.
func Talk(tb testing.TB, addr string) func(words string, more ...string) resp.Value {
	tb.Helper()
	c, err := link.Dial(tb.Context(), addr, link.Options{Proto: 2, DialTimeout: time.Minute})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { c.Close() })
	return func(words string, more ...string) resp.Value {
		tb.Helper()
		ctx, cancel := context.WithTimeout(tb.Context(), 2*time.Minute)
		defer cancel()
		v, err := c.Do(ctx, resp.AppendCommandStrings(nil, append(strings.Fields(words), more...)...))
		if err != nil {
			tb.Fatal(err)
		}
		return v
	}
}
