//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// The first release with rules knows neither slow nor overtaken.
func TestAnOlderMemberFollowsTheOptionsOfARuleThatItKnows(t *testing.T) {
	const basic, whole = "page:* collapse=1s", "page:* collapse=1s slow=5s overtaken=2s"
	old := oldBinary(t, "46a1007")
	addrs := []string{freeAddr(t), freeAddr(t)}
	dirs := []string{t.TempDir(), t.TempDir()}
	start := func(binary string, i int) *proc.Process {
		return serve(t, binary, addrs[i], "--seeds", strings.Join(addrs, ","), "--cluster-secret", "the secret of this test",
			"--join-steps", "1", "--data-dir", dirs[i])
	}

	first := start(old, 0)
	second := start(current, 1)
	cluster(t, current, addrs[1], "wait", "--healthy", "--nodes", "2", "--timeout", limit.String())
	for _, step := range []struct {
		at   int
		rule string
	}{{1, whole}, {0, basic}, {1, whole}} {
		must(t, reply(t, addrs[step.at], "RING", "PROTECT", "SET", step.rule).Err())
		awaitRule(t, addrs[0], basic)
		awaitRule(t, addrs[1], step.rule)
	}

	// That release would take a rule for one database, and ignore it.
	answer, err := ask(t.Context(), addrs[1], "RING", "PROTECT", "SET", `db3:"page:"* off`)
	if got := fmt.Sprint(answer.Text(), err); !strings.Contains(got, addrs[0]+" runs an earlier release") {
		t.Errorf("a rule for one database gets %q", got)
	}

	// Each release opens the other's file, with no member to learn from.
	must(t, first.Term(t.Context(), limit))
	must(t, second.Term(t.Context(), limit))
	back := start(old, 1)
	awaitRule(t, addrs[1], basic)
	must(t, back.Term(t.Context(), limit))
	start(current, 0)
	awaitRule(t, addrs[0], whole)
}

// awaitRule waits until a node follows exactly one rule.
func awaitRule(t *testing.T, addr, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()

	for {
		var p controlapi.Protection
		answer, err := ask(ctx, addr, "RING", "PROTECTION")
		if err == nil && controlapi.Read(answer, &p) == nil && len(p.Rules) == 1 && p.Rules[0].Rule == want {
			return
		}

		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			t.Fatalf("%s follows %v, want %s; %v", addr, p.Rules, want, err)
		}
	}
}

func TestAMemberWithoutGraceOrVersionsFollowsTheRestOfTheRule(t *testing.T) {
	const known = ":1:page:* collapse=1s slow=5s"
	const whole = known + " grace=10m versions=any"

	addrs := []string{freeAddr(t), freeAddr(t)}
	for i, binary := range []string{oldBinary(t, "ea7e5b9"), current} {
		serve(t, binary, addrs[i], "--seeds", strings.Join(addrs, ","), "--cluster-secret", "the secret of this test", "--join-steps", "1")
	}
	cluster(t, current, addrs[1], "wait", "--healthy", "--nodes", "2", "--timeout", limit.String())

	for i, rule := range []string{known, whole, known} {
		must(t, reply(t, addrs[i%2], "RING", "PROTECT", "SET", rule).Err())
		awaitRule(t, addrs[0], known)
		awaitRule(t, addrs[1], rule)
	}
}
