package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// A node joins or restarts with fewer replicas than the others, takes writes and crashes. What its givers have kept
// may take over only if it has heard of those writes.
func TestUnfedReplicasBroughtDeletedKeysBack(t *testing.T) {
	for _, c := range []struct {
		name        string
		theirs, its int
	}{{"d", 1, 0}, {"c", 1, 0}, {"d", 2, 1}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				s.Change = func(o *node.Options) {
					o.JoinSteps = 1
				}
				replicaCluster(t, s, c.theirs, "a", "b", "c")
				keys := newLedger(t, s)
				copied(t, s, c.theirs, "a", "b", "c")
				if c.name == "c" {
					s.Kill("c")
				}

				openReplica(t, s, c.its, c.name, "a")
				pass(5 * time.Second)
				keys.check()
				keys.write("changed", "new")
				keys.write("deleted", "")
				pass(time.Second)

				for key := range keys.values {
					if c.its == 0 && s.Get(c.name).Node.Serving(key.slot) {
						keys.values[key] = ""
					}
				}
				die(s, c.name)
				keys.check()
			})
		})
	}
}
