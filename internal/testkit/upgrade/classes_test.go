//go:build integration

package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestAClassOutlastsAnOlderMemberAndARollback(t *testing.T) {
	t.Parallel()

	old := oldBinary(t, "31a2399")
	addrs := []string{freeAddr(t), freeAddr(t)}
	dirs := []string{t.TempDir(), t.TempDir()}
	start := func(binary string, i int) *proc.Process {
		return serve(t, binary, addrs[i], "--seeds", strings.Join(addrs, ","), "--cluster-secret", "the secret of this test",
			"--join-steps", "1", "--data-dir", dirs[i])
	}
	healthy := func() (status controlapi.Status) {
		cluster(t, current, addrs[1], "wait", "--healthy", "--nodes", "2", "--timeout", limit.String())
		must(t, controlapi.Read(reply(t, addrs[1], "RING", "STATUS"), &status))
		return status
	}

	start(old, 0)
	second := start(current, 1)
	if notes := fmt.Sprint(healthy().Notes); strings.Contains(notes, "differ") {
		t.Errorf("without any rule: %s", notes)
	}
	must(t, reply(t, addrs[1], "RING", "CLASS", "SET", "logins high session:*").Err())

	var status controlapi.Status
	for _, binary := range []string{old, current} {
		must(t, second.Term(t.Context(), limit))
		second = start(binary, 1)
		status = healthy()
	}
	if len(status.Classes) != 1 || !strings.Contains(fmt.Sprint(status.Notes), "none on "+addrs[0]) {
		t.Errorf("classes %+v, notes %q", status.Classes, status.Notes)
	}
}
