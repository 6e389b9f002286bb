//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// lastThatFades is the last release without the setting after-crash.
const lastThatFades = "46a1007"

// describes waits until a node of the current binary tells how many members run the old one.
func (r *replicated) describes(asked, old int) {
	version := strings.TrimSuffix(strings.Fields(run(r.t, nil, current, "version"))[1], ",")
	if info := reply(r.t, r.addrs[asked], "INFO", "server").Text(); !strings.Contains(info, "ringcache_version:"+version+"\r") {
		r.t.Errorf("INFO lacks the version %s:\n%s", version, info)
	}

	must(r.t, proc.Poll(r.t.Context(), limit, func(context.Context) error {
		nodes := cluster(r.t, current, r.addrs[asked], "nodes")
		notes := texts(field(reply(r.t, r.addrs[asked], "RING", "STATUS"), "notes").Elems)
		if strings.Count(nodes, "earlier") != old || strings.Contains(notes, "a release without it") != (old > 0) {
			return fmt.Errorf("%d members run %s, but the notes are %q, and the nodes\n%s", old, lastThatFades, notes, nodes)
		}

		return nil
	}))
}

// In both crashes, a member of each release takes slots over.
func TestUpgradeAndRollbackSurviveACrash(t *testing.T) {
	old := oldBinary(t, lastThatFades)
	t.Parallel() // most of it is waiting

	r := &replicated{stored{t: t, want: map[string][]byte{}}}
	for i := range r.nodes {
		r.addrs[i] = freeAddr(t)
		r.dirs[i] = t.TempDir()
	}
	for i := range r.nodes {
		r.start(i, old)
	}
	r.healthy(0, len(r.nodes))
	r.change(0)
	r.storeLogins()

	t.Log("upgrade, in which a member of the old release crashes")
	r.replace(0, r.terminate, current)
	r.describes(0, 2)
	r.replace(1, r.crash, current)
	r.replace(2, r.terminate, current)
	r.describes(0, 0)

	t.Log("rollback, in which a member of the new release crashes")
	r.replace(0, r.terminate, old)
	r.replace(1, r.crash, old)
	r.replace(2, r.terminate, old)
}
