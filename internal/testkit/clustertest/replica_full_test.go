package clustertest

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// newFullWithCopies is a heated cluster that evicts. Its hot keys are chosen by heatUp.
func newFullWithCopies(t *testing.T, s *Sim, change func(*node.Options)) *heated {
	h := newHeated(t, s, 0, func(o *node.Options) {
		o.Replicas = 1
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

// heatUp begins to read so many of the oldest keys that are left, whose copies have gone long ago.
func (h *heated) heatUp(keys int) {
	for i := 0; i < 7000 && len(h.hot) < keys; i++ {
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

// After a silent death a survivor holds only about 300 copies, because its stand-ins take a part of the share.
// With 200 hot keys, those of the other stay well below rank.HotPercent of these. With 400 the bar for copies can
// fall among them, and lots decide which a second crash loses. The bounds for that come from 40 runs each.
func TestCrashOfAFullNodeLostItsHotKeys(t *testing.T) {
	silently := func(s *Sim, name string) { die(s, name) }

	for _, c := range []twoCrashes{ // the engine's tests try all policies
		{"s3fifo", 1, "refusing", dieRefusing, 200, 0},
		{"s3fifo", 1, "silent", silently, 200, 0},
		{"s3fifo", 1, "silent", silently, 400, 60}, // 13 runs lost some, 32 at most
		{"lfu", 2, "refusing", dieRefusing, 200, 0},
		{"lfu", 2, "silent", silently, 200, 0},
		{"lfu", 2, "silent", silently, 400, 80}, // 51 at most
		{"volatile-lru", 1, "refusing", dieRefusing, 400, 0},
		{"volatile-lru", 1, "silent", silently, 400, 0},
	} {
		t.Run(fmt.Sprint(c.policy, "/", c.form, "/", c.hotKeys), func(t *testing.T) { simulate(t, c.play) })
	}
}

type twoCrashes struct {
	policy   string
	replicas int
	form     string
	crash    func(s *Sim, name string)
	hotKeys  int
	mayLose  int // of those, in the second crash
}

func (c twoCrashes) play(t *testing.T, s *Sim) {
	h := newFullWithCopies(t, s, func(o *node.Options) {
		o.Policy = c.policy
		o.Replicas = cmp.Or(c.replicas, setting.NoReplicas)
	})
	h.heatUp(c.hotKeys)

	copies := int64(0)
	for _, n := range s.Nodes {
		copies += n.Node.Engine().Stats().ReplicaKeys
	}
	if each := float64(copies) / float64(h.servedKeys()); each < 0.25 || each > 0.45 {
		t.Errorf("there are %.2f copies for each key, want a third", each)
	}

	// INFO counts only at the first holders of a's slots, and lots decide whose cold copies those keep.
	// The deviation is 0.02, around 0.33 with one replica and 0.19 with two.
	if told := h.copiedShare("keys"); math.Abs(told-0.35/float64(c.replicas)) > 0.12 {
		t.Errorf("INFO says that %.2f of the keys have a copy at their first holder", told)
	}

	// Nobody reads between the crashes, so only the heat of promoted copies tells what to copy.
	crash := func(victim string, mayLose int) {
		pass(8 * time.Second)
		c.crash(s, victim)
		s.Settled(everySlot()...)

		if left := h.hotLeft(); left < c.hotKeys-mayLose {
			t.Errorf("after the crash of %s, %d of %d hot keys are left", victim, left, len(h.hot))
		}
	}
	crash("c", 0)
	crash("b", c.mayLose)
}

// hotLeft counts the hot keys that their owners have, without reading them.
func (h *heated) hotLeft() (left int) {
	for _, key := range h.hot {
		owner, slot := h.owner(key)
		tx := owner.Node.Engine().LockAny(slot)
		if _, _, found := tx.Describe([]byte(key)); found {
			left++
		}
		tx.Unlock()
	}

	return left
}

func TestCrashAfterARestartOfFullNodesLostHotKeys(t *testing.T) {
	for name, stop := range map[string]func(h *heated){
		"drain": func(h *heated) { h.drain("c") },
		"crash": func(h *heated) { die(h.Sim, "c") },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				h := newFullWithCopies(t, s, func(*node.Options) {})
				h.heatUp(400)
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
		h.heatUp(400)
		pass(25 * time.Second)

		if keys := h.copiedShare("keys"); keys < 0.97 { // holders have a few per cent more or fewer slots than owners
			t.Errorf("%.3f of the keys have a copy", keys)
		}
	})
}

func TestFullClusterHasCopiesWhateverBecomesOfThemAfterACrash(t *testing.T) {
	const want = 1

	for _, mode := range []string{setting.AfterCrashFade, setting.AfterCrashKeep} {
		t.Run(mode, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				h := newFullWithCopies(t, s, func(o *node.Options) { o.AfterCrash = mode })
				h.heatUp(400)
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

// What a has no room for stays at its previous owner for a while, which is also its holder, and
// therefore stores no copies of that slot.
func TestWaitCountedCopiesThatWereCrowdedOut(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) {
			o.KeyClasses = []string{keyclass.StockOff} // with any class, copies are never crowded out
			o.MaxMemory = heatMemory
			if o.Host == "b" {
				o.MaxMemory *= 4
			}
		}
		a := s.Add("a", "a")
		s.Add("b", "a")
		s.Settled(everySlot()...)
		pass(4 * time.Second)

		// One slot fills b, so it cannot fit into a. And b has no copies to drop, so it stays full.
		own := ownedBy(t, a, "a", nil)
		moved := ownedBy(t, a, "b", nil)
		h := &heated{Sim: s, t: t}
		h.flood("{"+keyOf(moved)+"}", 10_000)
		wantText(t, s.Do("a", "RING", "PIN", fmt.Sprint(moved), "a:7001"), "OK")
		pass(40 * time.Second)
		s.Settled(moved)

		for _, write := range []struct {
			slot   uint16
			copies int64
		}{{own, 1}, {moved, 0}} {
			wantText(t, s.Do("a", "SET", keyOf(write.slot), "new"), "OK")
			if v := s.Do("a", "WAIT", "1", "0"); v.Kind == resp.Error || v.Int != write.copies {
				t.Errorf("WAIT after a write to slot %d answers %s, want %d", write.slot, v.Text(), write.copies)
			}
		}
	})
}
