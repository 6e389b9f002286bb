package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// Bounded loads make a join move some slots between the old members. The joiner is to hold their replicas, and has none yet.
func TestACrashAfterAJoinOfFullNodesKeepsTheSlotsThatMovedBetweenThem(t *testing.T) {
	const sessions = 3000

	checked := 0
	for _, victim := range []string{"a", "b", "c"} {
		simulate(t, func(t *testing.T, s *Sim) {
			h := newHeated(t, s, 0, func(o *node.Options) {
				o.MaxMemory = fullMemory
				o.Replicas = 1
				o.KeyClasses = []string{"sessions high sess:*"}
				o.Bound = 1.001 // so that many slots are not at their first choice
			})
			pass(4 * time.Second) // until holders accept the slots that have just moved

			before := map[string]*SimNode{}
			for i := range sessions {
				key := fmt.Sprint("sess:", i)
				owner, slot := h.owner(key)
				put(t, owner, slot, key, "v", time.Hour)
				before[key] = owner
			}
			h.write("row", rowsToFill)
			pass(15 * time.Second)
			h.replicated()

			s.Add("d", "a")
			s.Settled(everySlot()...)

			var moved []string
			for key, was := range before {
				if owner, _ := h.owner(key); (owner != was) && (owner.Name == victim) {
					moved = append(moved, key)
				}
			}

			die(s, victim)
			s.Settled(everySlot()...)
			s.quiet(t)

			lost := 0
			for _, key := range moved {
				if !h.read(key) {
					lost++
				}
			}
			checked += len(moved)
			if lost > 0 {
				t.Errorf("%d of the %d sessions are lost that had just moved to %s", lost, len(moved), victim)
			}
		})
	}

	if checked == 0 {
		t.Error("no session has moved between the old members")
	}
}
