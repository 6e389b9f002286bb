package clustertest

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const echoRows = 3000

// beforeAJoin is a cluster with room whose rows have a TTL and a replica. Its links take a few ms, by which a move shortens TTLs.
func beforeAJoin(t *testing.T, s *Sim, change func(*node.Options)) *heated {
	h := newHeated(t, s, 0, func(o *node.Options) {
		o.MaxMemory = fullMemory
		o.Replicas = 1
		change(o)
	})
	pass(4 * time.Second) // until holders accept the slots that have just moved

	h.write("row", echoRows)
	copied(t, s, 1, "a", "b", "c")
	s.Net.Latency(5 * time.Millisecond)

	return h
}

// missingAfterCrash kills a node, and counts the rows that are gone.
func (h *heated) missingAfterCrash(name string) (missing int) {
	die(h.Sim, name)
	h.Settled(everySlot()...)
	h.quiet(h.t)

	for i := range echoRows {
		if !h.read(fmt.Sprint("row", i)) {
			missing++
		}
	}

	return missing
}

// storedCopies counts the values that the streams have brought to some nodes so far.
func (s *Sim) storedCopies(names ...string) (sum int) {
	for _, name := range names {
		_, rest, _ := strings.Cut(s.Do(name, "INFO", "replication").Text(), "ringcache_replica_stored:")
		stored, _ := strconv.Atoi(strings.Fields(rest)[0])
		sum += stored
	}

	return sum
}

// replicated waits as `cluster wait --replicated` does.
func (h *heated) replicated() {
	for range 600 {
		if controlapi.Unreplicated(ringOf[[]controlapi.Node](h.t, h.Sim, "a", "NODES")) == "" {
			return
		}
		pass(100 * time.Millisecond)
	}

	h.t.Fatal("the replicas are never complete")
}

func TestJoinSentMovedValuesBackToTheirGiver(t *testing.T) {
	for name, classes := range map[string][]string{"rows": nil, "keys of a class": {"rows high row* quota=15%"}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				h := beforeAJoin(t, s, func(o *node.Options) {
					o.KeyClasses = classes
					o.WarmRate = 300
				})
				before := s.storedCopies("a", "b", "c")

				h.join("d", "a")
				h.replicated()

				moved := int(s.Get("d").Node.Transfer().Figures().Moved)
				echoed := s.storedCopies("a", "b", "c") - before
				if moved < echoRows/8 || (echoed > moved/2) != (classes != nil) {
					t.Errorf("%d rows have moved, and %d were stored as copies at the givers", moved, echoed)
				}
				if missing := h.missingAfterCrash("d"); missing > 0 {
					t.Errorf("%d rows had no replica", missing)
				}
			})
		})
	}
}

// The givers evict what they have given, while their slots are still being imported.
func TestValueThatItsGiverHasEvictedGetsAReplica(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		h := beforeAJoin(t, s, func(o *node.Options) {
			o.JoinSteps = 1
			o.WarmRate = 1
		})
		d := s.Add("d", "a")
		s.Settled(everySlot()...)
		pass(5 * time.Second)

		evicted := 0
		for i := range echoRows {
			key := fmt.Sprint("row", i)
			owner, slot := h.owner(key)
			if owner != d || s.Do("d", "EXISTS", key).Int != 1 || !d.Node.Transfer().Importing(slot) {
				continue
			}

			for _, giver := range s.Nodes[:3] {
				tx := giver.Node.Engine().LockAny(slot)
				if tx.Invalidate([]byte(key)) {
					evicted++
				}
				tx.Unlock()
			}
		}
		if evicted < echoRows/16 {
			t.Fatalf("only %d rows were evicted", evicted)
		}

		hurry(s)
		h.quiet(t)
		h.replicated()
		if missing := h.missingAfterCrash("d"); missing > 0 {
			t.Errorf("%d rows had no replica", missing)
		}
	})
}

func TestWaitCoversWritesWhileEchoesAreLeftOut(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		h := beforeAJoin(t, s, func(o *node.Options) {
			o.JoinSteps = 1
			o.WarmRate = 20
		})
		d := s.Add("d", "a")
		s.Settled(everySlot()...)
		copied(t, s, 1, "d")

		var changed []string
		for i := 0; len(changed) < 50; i++ {
			key := fmt.Sprint("row", i)
			if owner, _ := h.owner(key); owner == d {
				sessionAt(t, s, "d", key)("APPEND $k !; WAIT 1 100", ":1")
				changed = append(changed, key)
			}
		}
		if !d.Node.Transfer().Open() {
			t.Fatal("the import is over")
		}

		hurry(s)
		if missing := h.missingAfterCrash("d"); missing > 0 {
			t.Errorf("%d rows had no replica", missing)
		}
		for _, key := range changed {
			if reply, _ := s.Follow(3, "a", "STRLEN", key); reply.Int != heatValue+1 {
				t.Errorf("%s has %d bytes", key, reply.Int)
			}
		}
	})
}
