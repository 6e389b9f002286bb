//go:build integration

package exec

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// TestUsesAgainstRedis checks that the cases say what the real server does.
func TestUsesAgainstRedis(t *testing.T) {
	r := startRedis(t, false)
	k := newIdleKeys(0, func(args ...[]byte) resp.Value {
		r.send(t, args...)
		return r.reply(t)
	})

	// Under other policies, keys with the same small number share one object, and its idle time.
	k.ask("CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru")

	for _, noTouch := range []bool{false, true} {
		if noTouch && k.ask("CLIENT NO-TOUCH ON").Err() != nil {
			break // it came with 7.2
		}

		for _, c := range useCases(t) {
			keys, args := k.prepare(t, c)
			reply := render(k.do(args...))
			if strings.HasPrefix(reply, "-ERR unknown command") || (!redistest.Later() && strings.Contains(c.line, " IFEQ ")) {
				continue
			}
			k.check(t, c, keys, noTouch)
		}
	}
}
