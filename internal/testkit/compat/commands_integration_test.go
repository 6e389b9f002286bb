//go:build integration

package compat

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// comparable maps a reply to what both servers must agree on.
func comparable(args []string, v resp.Value) string {
	name := strings.ToUpper(args[0])
	if v.Kind == resp.Error {
		return judged(v)
	}
	switch name {
	case "KEYS":
		return sortedElems(v)
	case "OBJECT":
		// How Redis stores a string depends on the commands that made it (an
		// INCRBYFLOAT leaves embstr, an APPEND raw); here it follows from the
		// value alone. The narrated scripts of internal/storage/exec hold the rest.
		// Nor are small integers shared objects here, which REFCOUNT would show.
		if v.Kind == resp.Bulk || v.Kind == resp.Integer {
			return "an encoding or a count"
		}
	case "SCAN":
		if len(v.Elems) != 2 {
			break
		}
		if len(args) < 4 || args[3] != "100000" { // a part of the keys: whose is each server's choice
			return "a cursor and keys"
		}
		return show(v.Elems[0]) + sortedElems(v.Elems[1])
	}
	return judged(v)
}

// sameTime tells whether two times to live or deadlines are the same but for
// the moments at which the two servers looked at their clocks.
func sameTime(args []string, a, b resp.Value) bool {
	var tolerance int64
	switch strings.ToUpper(args[0]) {
	case "TTL", "EXPIRETIME":
		tolerance = 5
	case "PTTL", "PEXPIRETIME":
		tolerance = 5000
	}
	return a.Kind == resp.Integer && b.Kind == resp.Integer && a.Int > 0 && b.Int > 0 && max(a.Int-b.Int, b.Int-a.Int) <= tolerance
}

// beyondLCS tells whether ring-cache refused an LCS that Redis answered because
// it is above its bound of work, which Redis does not have.
func beyondLCS(want, got resp.Value) bool {
	const limit = 4 << 20
	var cells int
	n, _ := fmt.Sscanf(show(got), "-RCTOOLARGE the product of both lengths of LCS is %d bytes, limit 4194304;", &cells)
	return n == 1 && cells > limit && want.Kind != resp.Error
}

func sortedElems(v resp.Value) string {
	parts := make([]string, len(v.Elems))
	for i, e := range v.Elems {
		parts[i] = show(e)
	}
	slices.Sort(parts)
	return v.Kind.String() + fmt.Sprint(parts)
}

// TestDifferentialAgainstRedis sends the same random history to redis-server
// and to one node of ring-cache; every reply must be equal.
func TestDifferentialAgainstRedis(t *testing.T) {
	commands := historyLength(t, 60_000) // per protocol
	seed := diffSeed(t)
	redisAddr := startRedis(t)
	node, err := ringcache.Open(ringcache.Options{Addr: "127.0.0.1:0", MaxMemory: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	for _, proto := range []string{"2", "3"} {
		t.Run("RESP"+proto, func(t *testing.T) {
			t.Logf("seed %d, %d commands", seed, commands)
			compareHistories(t, redisAddr, node.Addr(), proto, history{Rand: rand.New(rand.NewPCG(seed, 1))}, commands)
		})
	}
}

func compareHistories(t *testing.T, redisAddr, ourAddr, proto string, h history, commands int) {
	t.Helper()
	var conns [2]*rawConn
	for i, addr := range []string{redisAddr, ourAddr} {
		c, err := dialRaw(addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		conns[i] = c
		for _, args := range [][]string{{"FLUSHALL"}, {"HELLO", proto}} {
			if _, err := c.do(args); err != nil {
				t.Fatal(err)
			}
		}
	}
	const batch = 50
	var past [][]string
	differing := map[string]bool{} // names of commands that were reported
	for done := 0; done < commands; done += batch {
		cmds := make([][]string, batch)
		for i := range cmds {
			cmds[i] = h.adapt(h.next())
		}
		past = append(past, cmds...)
		if err := errors.Join(conns[0].send(cmds), conns[1].send(cmds)); err != nil {
			t.Fatal(err)
		}
		for i, args := range cmds {
			want, err := conns[0].receive()
			if err != nil {
				t.Fatalf("redis-server ended the connection at %q: %v", args, err)
			}
			got, err := conns[1].receive()
			if err != nil {
				t.Fatalf("ring-cache ended the connection at %q: %v", args, err)
			}
			if a, b := comparable(args, want), comparable(args, got); a != b && !sameTime(args, want, got) && !beyondLCS(want, got) && !differing[args[0]] {
				differing[args[0]] = true // later ones may differ because this did
				report(t, past[:done+i], args, a, b)
			}
		}
	}
}

// report shows a difference together with the commands before it that touched
// the same keys.
func report(t *testing.T, past [][]string, args []string, want, got string) {
	t.Helper()
	var related []string
	for i := len(past) - 1; i >= 0 && len(related) < 12; i-- {
		if len(args) > 1 && slices.Contains(past[i], args[1]) {
			related = append(related, fmt.Sprintf("%q", past[i]))
		}
	}
	slices.Reverse(related)
	t.Errorf("%q\n redis:      %s\n ring-cache: %s\n before: %s", args, want, got, strings.Join(related, "\n         "))
}
