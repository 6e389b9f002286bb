package clustertest

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/child"
	"github.com/ringcache/ringcache/internal/childtest"
	"github.com/ringcache/ringcache/internal/link"
	"github.com/ringcache/ringcache/internal/resp"
)

// StartProgram is childtest.Start.
func StartProgram(tb testing.TB, binary string, args ...string) *child.Process {
	tb.Helper()
	return childtest.Start(tb, binary, args...)
}

// StartRedis is childtest.StartRedis.
func StartRedis(tb testing.TB, args ...string) *child.Process {
	tb.Helper()
	return childtest.StartRedis(tb, args...)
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
