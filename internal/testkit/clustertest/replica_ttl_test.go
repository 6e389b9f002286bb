package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// A copy that kept its old TTL, or none, would outlive the key after a crash.
func TestReplicaThatCannotTakeATTLDropsItsCopy(t *testing.T) {
	const keys = 500

	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) {
			o.Replicas = 1
			o.Policy = "noeviction"
			o.JoinSteps = 1
			o.MaxMemory = 4 << 20
		}
		owner := s.Add("a", "a")
		holder := s.Add("b", "a").Node
		pass(10 * time.Second)

		tag := "{" + keyOf(ownedBy(t, owner, "a", nil)) + "}"
		a := sessionAt(t, s, "a", tag)
		for i := range keys {
			a(fmt.Sprintf("SET $k%d %s", i, strings.Repeat("v", 300)), "OK")
		}
		a("WAIT 1 1000", ":1")

		own := "{" + keyOf(ownedBy(t, owner, "b", nil)) + "}"
		for i := 0; holder.Set(t.Context(), fmt.Sprint(own, i), make([]byte, 300), 0) == nil; i++ {
		}
		if err := holder.Engine().SetMaxBytes(3 << 20); err != nil { // so that not even its holes are room
			t.Fatal(err)
		}

		for i := range keys {
			a(fmt.Sprintf("EXPIRE $k%d 600", i), ":1")
		}
		pass(time.Second)

		tx := holder.Engine().LockAny(ring.SlotString(tag))
		defer tx.Unlock()

		dropped := 0
		for i := range keys {
			switch stat, found := tx.Glance(fmt.Append(nil, tag, i)); {
			case !found:
				dropped++
			case stat.Deadline == 0:
				t.Fatalf("the copy of key %d has no TTL, want that of its key or no copy", i)
			}
		}
		if dropped == 0 {
			t.Error("the holder has taken every TTL, want it to be too full for some")
		}
	})
}
