package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// What is lent does not outlive a failure of its taker. That is worth it only if the slots come back.
func TestFullMembersLendNothingWhileANodeIsRemoved(t *testing.T) {
	const keys = 20_000

	for _, removed := range []bool{false, true} {
		simulate(t, func(t *testing.T, s *Sim) {
			s.Change = func(o *node.Options) {
				o.MaxMemory = 4 << 20
				o.OnShutdown = func(string) {}
			}
			replicaCluster(t, s, 1, "a", "b", "c", "g") // with these IDs, each step moves slots between those that stay

			r := s.routed(t)
			defer r.Close()
			for i := range keys {
				call(t, r, "SET", fmt.Sprint("key:", i), strings.Repeat("v", 1000))
			}

			stayers := []string{"a", "b", "c"}
			for _, name := range stayers {
				s.Get(name).Node.Transfer().SetPaused(true)
			}
			if removed {
				wantText(t, s.Do("a", "RING", "DRAIN", "g:7001"), "OK")
			}

			drained := make(chan error)
			go func() { drained <- s.Get("g").Node.Drain(t.Context()) }()
			pass(time.Second)

			var lent, awaiting int
			for _, name := range stayers {
				copies := s.Get(name).Node.Barrier().Copies()
				for _, slot := range everySlot() {
					if copies.Lent(slot) {
						lent++
					} else if copies.Awaited(slot) {
						awaiting++
					}
				}
				s.Get(name).Node.Transfer().SetPaused(false)
			}

			if err := <-drained; (err != nil) || ((lent == 0) != removed) {
				t.Errorf("removed: %v; the members have lent %d slots, and keep %d for a stream; the drain returns %v", removed, lent, awaiting, err)
			}
			t.Logf("removed: %v; %d keys are left", removed, s.keys())
		})
	}
}
