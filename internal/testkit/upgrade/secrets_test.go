//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// rolled is a cluster of three processes whose keys are checked and changed after every restart.
type rolled struct {
	t     *testing.T
	addrs []string
	nodes []*proc.Process
	want  map[string][]byte
	round int
}

func startRolled(t *testing.T, flags ...string) *rolled {
	r := &rolled{t: t, want: map[string][]byte{}, round: 4}
	for i := range 3 {
		r.addrs, r.nodes = append(r.addrs, freeAddr(t)), append(r.nodes, nil)
		r.start(i, flags)
	}
	checkAndChange(t, r.addrs[0], r.want, 1)
	return r
}

func (r *rolled) start(i int, flags []string) {
	common := []string{"--seeds", strings.Join(r.addrs, ","), "--join-steps", "1"}
	r.nodes[i] = serve(r.t, current, r.addrs[i], append(common, flags...)...)
	cluster(r.t, current, r.addrs[i], "wait", "--healthy", "--nodes", fmt.Sprint(len(r.addrs)), "--timeout", limit.String())
}

// roll restarts each node in turn.
func (r *rolled) roll(flags ...string) {
	for i, addr := range r.addrs {
		must(r.t, r.nodes[i].Term(r.t.Context(), limit))
		r.start(i, flags)
		r.round++
		checkAndChange(r.t, addr, r.want, r.round)
	}
}

// refuses checks that a node with these flags, and no password, cannot join.
func (r *rolled) refuses(flags ...string) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), limit)
	defer cancel()
	args := append([]string{"serve", "--addr", freeAddr(r.t), "--seeds", r.addrs[0], "--max-memory", "16mb", "--data-dir", r.t.TempDir()}, flags...)
	out, err := exec.CommandContext(ctx, current, args...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "authentication failed") {
		r.t.Errorf("a node with %q ends with %v: %s", flags, err, out)
	}
}

func TestRotatingTheSecretLosesNoKey(t *testing.T) {
	t.Parallel() // most of it is waiting

	const before, after = "the secret, until today", "the secret, from today"
	r := startRolled(t, "--cluster-secret", before)
	r.roll("--cluster-secret", before, "--accepted-secrets", after)
	r.roll("--cluster-secret", after, "--accepted-secrets", before)
	r.roll("--cluster-secret", after)
	r.refuses("--cluster-secret", before)
}

// checkAndChange checks all keys, then writes every n-th and removes some of those.
func checkAndChange(t *testing.T, addr string, want map[string][]byte, n int) {
	t.Helper()
	c := connect(t, addr)
	defer c.Close()
	holds(t, c, want)
	change(t, c, want, n)
}
