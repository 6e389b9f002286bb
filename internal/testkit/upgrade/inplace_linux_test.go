//go:build integration

package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestRestartInPlaceChangesTheReleaseAndKeepsEveryKey(t *testing.T) {
	t.Parallel() // most of it is waiting

	old := oldBinary(t)
	installed := filepath.Join(t.TempDir(), "ringcache")
	must(t, os.Symlink(old, installed))
	node := serve(t, installed, freeAddr(t), "--data-dir", t.TempDir())
	cluster(t, current, node.Addr, "wait")

	want := map[string][]byte{}
	for round, binary := range []string{current, old} {
		checkAndChange(t, node.Addr, want, round+1)

		must(t, os.Remove(installed))
		must(t, os.Symlink(binary, installed))
		cluster(t, binary, node.Addr, "restart", "--timeout", limit.String())

		running, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", node.PID()))
		must(t, err)
		if filepath.Base(running) != filepath.Base(binary) {
			t.Fatalf("the node runs %s, want %s", running, binary)
		}
	}
	holds(t, connect(t, node.Addr), want)
}
