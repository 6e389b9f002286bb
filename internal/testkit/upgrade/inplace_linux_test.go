//go:build integration

package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// install does what a package does to the path from which a node was started.
func install(t *testing.T, binary, path string) {
	must(t, os.RemoveAll(path))
	must(t, os.Symlink(binary, path))
}

func wantRunning(t *testing.T, node *proc.Process, binary string) {
	t.Helper()

	running, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", node.PID()))
	must(t, err)
	if filepath.Base(running) != filepath.Base(binary) {
		t.Fatalf("the node runs %s, want %s", running, binary)
	}
}

// For a node without members, a restart in place is a stop of all.
func TestRestartInPlaceUpgradesANodeThatIsAlone(t *testing.T) {
	t.Parallel() // most of it is waiting

	installed := filepath.Join(t.TempDir(), "ringcache")
	install(t, oldBinary(t), installed)
	node := serve(t, installed, freeAddr(t), "--data-dir", t.TempDir())
	cluster(t, current, node.Addr, "wait")

	want := map[string][]byte{}
	checkAndChange(t, node.Addr, want, 1)

	install(t, current, installed)
	cluster(t, current, node.Addr, "restart", "--timeout", limit.String())

	wantRunning(t, node, current)
	holds(t, connect(t, node.Addr), want)
}

func TestRestartInPlaceGivesNoMemberAnotherRelease(t *testing.T) {
	t.Parallel() // most of it is waiting

	old := oldBinary(t)
	for name, c := range map[string]struct{ from, to, says string }{
		"upgrade": {old, current, advice},
		"back":    {current, old, "is an earlier release"},
	} {
		t.Run(name, func(t *testing.T) {
			installed := filepath.Join(t.TempDir(), "ringcache")
			install(t, c.from, installed)

			seed := freeAddr(t)
			var nodes []*proc.Process
			for _, addr := range []string{seed, freeAddr(t)} {
				nodes = append(nodes, serve(t, installed, addr, "--data-dir", t.TempDir(), "--seeds", seed, "--join-steps", "1", "--loops", "1"))
			}
			cluster(t, current, seed, "wait", "--healthy", "--nodes", "2", "--timeout", limit.String())

			install(t, c.to, installed)
			fails(t, c.says, c.to, "cluster", "restart", "--force", "--addr", seed)

			for _, node := range nodes {
				wantRunning(t, node, c.from)
			}
		})
	}
}
