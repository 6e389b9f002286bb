//go:build integration

package upgrade

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

func TestAnOlderMemberNeverGuessesUnderARuleThatWaitsToBeTold(t *testing.T) {
	t.Parallel()

	const known = "page:* collapse=1s"
	const guessing = known + " grace=10m"
	const told = guessing + " when=outage"

	old := oldBinary(t, "31a2399")
	addrs := []string{freeAddr(t), freeAddr(t)}
	dirs := []string{t.TempDir(), t.TempDir()}
	start := func(binary string, i int) *proc.Process {
		return serve(t, binary, addrs[i], "--seeds", strings.Join(addrs, ","), "--cluster-secret", "the secret of this test",
			"--join-steps", "1", "--data-dir", dirs[i])
	}

	first := start(old, 0)
	second := start(current, 1)
	cluster(t, current, addrs[1], "wait", "--healthy", "--nodes", "2", "--timeout", limit.String())

	must(t, reply(t, addrs[0], "RING", "PROTECT", "SET", guessing).Err())
	awaitRule(t, addrs[1], guessing)
	must(t, reply(t, addrs[1], "RING", "PROTECT", "SET", told).Err())
	must(t, reply(t, addrs[1], "RING", "OUTAGE", "FOR", "1h").Err())
	awaitRule(t, addrs[0], known)
	awaitRule(t, addrs[1], told)

	// A rollback in the outage, and the upgrade after it, with no member to learn from.
	must(t, first.Term(t.Context(), limit))
	must(t, second.Term(t.Context(), limit))
	back := start(old, 1)
	awaitRule(t, addrs[1], known)
	must(t, back.Term(t.Context(), limit))

	start(current, 1)
	awaitRule(t, addrs[1], told)
	if keys := field(reply(t, addrs[1], "RING", "PROTECTION"), "outages", "keys").Text(); keys != "*" {
		t.Errorf("the saved outage is for %q", keys)
	}
}
