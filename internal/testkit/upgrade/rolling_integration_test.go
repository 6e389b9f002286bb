//go:build integration

package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// Each node in turn gets SIGTERM and comes back as the current binary. Keys are changed and
// removed in every mixed state, so that a stale value shows as well as a lost one.
func TestRollingUpgradeLosesNoKey(t *testing.T) {
	t.Parallel() // most of it is waiting

	old := oldBinary(t)
	for _, replicas := range []string{"0", "1"} {
		t.Run("replicas="+replicas, func(t *testing.T) {
			var addrs, dirs []string
			var nodes []*proc.Process
			start := func(binary string, i int) *proc.Process {
				return serve(t, binary, addrs[i], "--data-dir", dirs[i], "--seeds", strings.Join(addrs, ","), "--replicas", replicas,
					"--cluster-secret", "the secret of this test", "--join-steps", "2")
			}
			healthy := func(tool, addr string, members int) {
				cluster(t, tool, addr, "wait", "--healthy", "--nodes", fmt.Sprint(members), "--timeout", limit.String())
			}
			for i := range 3 {
				addrs, dirs = append(addrs, freeAddr(t)), append(dirs, t.TempDir())
				nodes = append(nodes, start(old, i))
				healthy(old, addrs[i], i+1)
			}
			want := map[string][]byte{}
			checkAndChange(t, addrs[0], want, 1)
			for i, addr := range addrs {
				next := addrs[(i+1)%3]
				must(t, nodes[i].Term(t.Context(), limit))
				healthy(current, next, 2) // the new tool asks old nodes
				checkAndChange(t, next, want, 2*i+5)
				start(current, i)
				healthy(old, addr, 3) // and the old tool new ones
				checkAndChange(t, addr, want, 2*i+6)
			}
			holds(t, connect(t, addrs[0]), want)
		})
	}
}

// checkAndChange checks all keys, then writes every n-th and removes some of those.
func checkAndChange(t *testing.T, addr string, want map[string][]byte, n int) {
	t.Helper()
	c := connect(t, addr)
	defer c.Close()
	holds(t, c, want)
	change(t, c, want, n)
}
