package clustertest

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// newFullWithCopies is a heated cluster that evicts. Its hot keys are chosen by heatUp.
func newFullWithCopies(t *testing.T, s *Sim, change func(*node.Options)) *heated {
	h := newHeated(t, s, 0, func(o *node.Options) {
		o.Replicas = 1
		o.AfterCrash = setting.AfterCrashKeep
		change(o)
	})
	pass(4 * time.Second) // until holders accept the slots that have just moved
	h.flood("key", 7000)
	return h
}

// flood writes keys that nobody reads, slowly enough for the streams, and keeps the hot ones in use.
func (h *heated) flood(prefix string, keys int) {
	for round := range keys / 250 {
		h.write(fmt.Sprint(prefix, round, "-"), 250)
		for _, key := range h.hot {
			h.read(key)
		}
		pass(200 * time.Millisecond)
	}
}

// heatUp begins to read the oldest keys that are left, whose copies have gone long ago.
func (h *heated) heatUp() {
	for i := 0; i < 7000 && len(h.hot) < 400; i++ {
		if key := fmt.Sprint("key", i/250, "-", i%250); h.read(key) {
			h.hot = append(h.hot, key)
		}
	}
	h.flood("later", 4000)
}

// copiedShare returns the measured share of a's "keys" or "reads" that have a copy.
func (h *heated) copiedShare(of string) float64 {
	figure := func(name string) float64 {
		_, rest, _ := strings.Cut(h.Do("a", "INFO", "replication").Text(), "ringcache_replica_"+name+of+":")
		n, _ := strconv.ParseFloat(strings.Fields(rest)[0], 64)
		return n
	}

	if figure("measured_") == 0 {
		h.t.Fatalf("no %s are measured", of)
	}
	return figure("copied_") / figure("measured_")
}

// dieRefusing is a killed process. After die, the others know only of silence, and keep less than the share of copies for a while.
func dieRefusing(s *Sim, name string) {
	s.Kill(name)
	for _, n := range s.Nodes {
		if !n.dead {
			s.Rumours.BuryRefused(s.ID(n.Name), s.ID(name))
		}
	}
}

func TestCrashOfAFullNodeLostItsHotKeys(t *testing.T) {
	for policy, replicas := range map[string]int{"s3fifo": 1, "lfu": 2, "volatile-lru": 1} { // the engine's tests try all
		t.Run(policy, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				h := newFullWithCopies(t, s, func(o *node.Options) {
					o.Policy = policy
					o.Replicas = replicas
				})
				h.heatUp()
				if keys := h.copiedShare("keys") * float64(replicas); keys < 0.25 || keys > 0.45 {
					t.Errorf("there are %.2f copies for each key, want a third", keys)
				}

				// Nobody reads between the crashes, so only the heat of promoted copies tells what to copy.
				for _, victim := range []string{"c", "b"} {
					pass(8 * time.Second)
					dieRefusing(s, victim)
					s.Settled(everySlot()...)
				}
				h.check()
			})
		})
	}
}

func TestCrashAfterARestartOfFullNodesLostHotKeys(t *testing.T) {
	for name, stop := range map[string]func(h *heated){
		"drain": func(h *heated) { h.drain("c") },
		"crash": func(h *heated) { die(h.Sim, "c") },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				h := newFullWithCopies(t, s, func(*node.Options) {})
				h.heatUp()
				stop(h)
				pass(2 * time.Second)
				h.join("c", "a")

				pass(8 * time.Second)
				die(s, "b")
				s.Settled(everySlot()...)
				h.check()
			})
		})
	}
}

func TestHalfOfTheMemoryHoldsNearlyAllCopies(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		h := newFullWithCopies(t, s, func(o *node.Options) { o.ReplicaMemory = 0.5 })
		h.heatUp()
		pass(25 * time.Second)

		if keys := h.copiedShare("keys"); keys < 0.97 { // holders have a few per cent more or fewer slots than owners
			t.Errorf("%.3f of the keys have a copy", keys)
		}
	})
}

func TestFullClusterWithoutCopiesSaidThatItHadThem(t *testing.T) {
	for mode, want := range map[string]int64{setting.AfterCrashFade: 0, setting.AfterCrashKeep: 1} {
		t.Run(mode, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				h := newFullWithCopies(t, s, func(o *node.Options) { o.AfterCrash = mode })
				h.heatUp()
				h.flood("more", 12_000)

				if v := s.Do("a", "WAIT", "1", "0"); v.Int != want {
					t.Errorf("WAIT counts %d copies, want %d", v.Int, want)
				}
				if off := h.copiedShare("reads") - float64(want); off < -0.2 || off > 0.2 {
					t.Errorf("%.2f of the reads have a copy", h.copiedShare("reads"))
				}
			})
		})
	}
}

func TestWaitIsAboutTheWritesSinceTheLastOne(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		h := newFullWithCopies(t, s, func(o *node.Options) { o.MaxValue = heatMemory })
		owner, _ := h.owner("{k}")
		conn, err := respclient.Dial(t.Context(), owner.Addr, respclient.Options{Dialer: s.Net.Dialer("client")})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()

		do := func(want int64, args ...string) {
			t.Helper()
			v, err := conn.Do(t.Context(), resp.AppendCommandStrings(nil, args...))
			if err != nil || v.Int != want {
				t.Fatalf("%s: %v, %v; want %d", args[0], v, err, want)
			}
		}

		do(1, "SETNX", "{k}beyond the share", strings.Repeat("x", heatMemory/3))
		do(0, "WAIT", "1", "0")
		do(0, "WAIT", "1", "0")
		do(1, "SETNX", "{k}small", "x")
		do(1, "WAIT", "1", "0")
	})
}

// What a has no room for stays at its previous owners for a while, which are also its holders.
// That needs a previous owner to be full at the moment of the move, when it also drops copies. So not every cluster gets there.
func TestWaitCountedCopiesThatWereCrowdedOut(t *testing.T) {
	crowdedOut := false
	for clusters := 0; !crowdedOut && clusters < 20; clusters++ {
		simulate(t, func(t *testing.T, s *Sim) {
			h := newFullWithCopies(t, s, func(*node.Options) {})
			h.heatUp()
			wantText(t, s.Do("a", "RING", "WEIGHT", "a:7001", "2"), "OK")
			pass(40 * time.Second)
			s.Settled(everySlot()...)
			h.flood("more", 3000)

			// Enough slots for some of the last writes to have gone there.
			crowdedOut = handoff.MaxSlots-replicaTotal(s, "held_slots") > 150
			if v := s.Do("a", "WAIT", "1", "0"); crowdedOut && v.Int != 0 {
				t.Errorf("WAIT counts %d copies", v.Int)
			}
		})
	}

	if !crowdedOut {
		t.Error("no copies were crowded out")
	}
}

// replicaTotal adds up a figure of INFO replication over all nodes.
func replicaTotal(s *Sim, name string) (total int) {
	for _, node := range s.Nodes {
		_, rest, _ := strings.Cut(s.Do(node.Name, "INFO", "replication").Text(), "ringcache_replica_"+name+":")
		n, _ := strconv.Atoi(strings.Fields(rest)[0])
		total += n
	}

	return total
}
