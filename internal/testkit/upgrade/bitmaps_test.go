//go:build integration

package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// Release 46a1007 takes pages only for collections. It gets a string as a whole, or not at all.
func TestAnOlderMemberIsSentNoPagedString(t *testing.T) {
	const keys = 12
	addrs := []string{freeAddr(t), freeAddr(t)}
	start := func(binary string, i int) *proc.Process {
		p := serve(t, binary, addrs[i], "--seeds", addrs[0], "--cluster-secret", "the secret of this test",
			"--join-steps", "1", "--replicas", "1", "--max-value", "512kb", "--max-memory", "128mb")
		cluster(t, current, addrs[0], "wait", "--healthy", "--nodes", fmt.Sprint(i+1), "--timeout", limit.String())
		return p
	}
	do := func(node int, format string, i int) string {
		v, err := ask(t.Context(), addrs[node], strings.Fields(fmt.Sprintf(format, i))...)
		if err != nil {
			return err.Error()
		}
		return v.Text()
	}

	first := start(current, 0)
	for i := range keys {
		if got := do(0, "SETBIT within{%d} 3000000 1", i) + do(0, "SETBIT above{%d} 5000000 1", i); got != "00" {
			t.Fatal(got)
		}
	}

	start(oldBinary(t, "46a1007"), 1)
	refused := false
	for i := 0; i < 100 && !refused; i++ {
		refused = strings.Contains(do(0, "SETBIT new%d 5000000 1", i), addrs[1]+" runs an earlier release")
	}
	if !refused {
		t.Error("no bitmap above max-value is refused beside the older member")
	}

	// Some keys have moved to the older member, which now gets the others from its copies.
	// WAIT ends when those have arrived, but does not count a holder that lacks a recent bitmap.
	if got := do(0, "WAIT 1 %d", int(limit.Milliseconds()/2)); got != "0" && got != "1" {
		t.Fatalf("WAIT: %s", got)
	}
	first.Kill()
	cluster(t, current, addrs[1], "wait", "--healthy", "--nodes", "1", "--absence", "0", "--timeout", limit.String())

	kept := 0
	for i := range keys {
		if do(1, "BITPOS within{%d} 1", i) == "3000000" {
			kept++
		}
		if got := do(1, "EXISTS above{%d}", i); got != "0" {
			t.Errorf("the older member has bitmap %d: %s", i, got)
		}
	}
	if kept < keys {
		t.Errorf("the older member has %d of %d strings", kept, keys)
	}
}
