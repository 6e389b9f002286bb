package clustertest

import (
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// slowlyMoving is a cluster with room, in which every key of the ledger has a copy, and moves last.
func slowlyMoving(t *testing.T, s *Sim, afterCrash string, names ...string) *ledger {
	s.Change = func(o *node.Options) {
		o.AfterCrash = afterCrash
		o.JoinSteps = 1
		o.WarmRate = 20
	}
	replicaCluster(t, s, 1, names...)
	pass(4 * time.Second)

	keys := newLedger(t, s)
	copied(t, s, 1, names...)

	return keys
}

// hurry lets the moves end.
func hurry(s *Sim) {
	for _, n := range s.Nodes {
		if !n.dead {
			n.Node.Transfer().SetRate(transfer.NoRateLimit, transfer.NoRateLimit)
		}
	}
}

// slowCopies delays all that the nodes send to each other, so that a refill takes many moments.
func slowCopies(s *Sim) { s.Net.Latency(10 * time.Millisecond) }

// Each node is a giver of some slots, a taker of others, and holds copies of yet others.
func TestCrashDuringAMoveLostReplicatedKeys(t *testing.T) {
	moves := map[string]func(t *testing.T, s *Sim){
		"join": func(t *testing.T, s *Sim) { openReplica(t, s, 1, "e", "a") },
		"weight": func(t *testing.T, s *Sim) {
			if err := s.Get("b").Node.SetWeight(2); err != nil {
				t.Fatal(err)
			}
		},
		"drain": func(t *testing.T, s *Sim) {
			leaving := s.Get("b").Node
			go leaving.Drain(t.Context()) // ends with the test at the latest
		},
	}

	for name, move := range moves {
		for victim, afterCrash := range map[string]string{"a": "keep", "b": "fade"} {
			t.Run(name+"/"+victim, func(t *testing.T) {
				simulate(t, func(t *testing.T, s *Sim) {
					keys := slowlyMoving(t, s, afterCrash, "a", "b", "c", "d")
					slowCopies(s)
					move(t, s)
					pass(200 * time.Millisecond)
					if name != "drain" { // whose takers have the keys already, and are done sooner
						pass(200 * time.Millisecond)
					}
					if !slices.ContainsFunc(s.Nodes, func(n *SimNode) bool { return n.Node.Transfer().Open() }) {
						t.Fatal("nothing is moving")
					}

					keys.write("changed", "new")
					keys.write("deleted", "")
					pass(100 * time.Millisecond)

					die(s, victim)
					hurry(s)
					pass(5 * time.Second)
					if name == "drain" && victim != "b" {
						s.Kill("b")
					}
					keys.check()
				})
			})
		}
	}
}

// The owner of the woken node's slots has changed twice, and so has the holder of the others' copies.
func TestWokenNodeHadNoReplicas(t *testing.T) {
	for _, victim := range []string{"c", "a"} {
		t.Run(victim, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				clocks := NewClocks()
				s.Clock = clocks.Of
				keys := slowlyMoving(t, s, "keep", "a", "b", "c")
				hurry(s)
				pass(30 * time.Second)

				s.Rumours.Deaf(s.ID("c"), true)
				s.Rumours.Bury(s.ID("a"), s.ID("c"))
				s.Rumours.Bury(s.ID("b"), s.ID("c"))
				pass(5 * time.Second)
				keys.write("changed", "new")
				keys.write("deleted", "")
				copied(t, s, 1, "a", "b")

				clocks.Away("c", 20*time.Second)
				s.Do("c", "GET", "k")
				slowCopies(s)
				s.Rumours.Deaf(s.ID("c"), false)
				back(s, "c")
				s.Settled(everySlot()...)
				pass(100 * time.Millisecond)

				die(s, victim)
				keys.check()
			})
		})
	}
}

// The owner and its holder were both away, and the log of the stand-in is full.
func TestWokenNodeOverwroteNewerEntriesBeforeItFetchedThem(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		clocks := NewClocks()
		s.Clock = clocks.Of
		keys := slowlyMoving(t, s, "keep", "a", "b", "c", "d")
		pass(30 * time.Second)

		s.Rumours.Deaf(s.ID("c"), true)
		s.Rumours.Deaf(s.ID("d"), true)
		s.Rumours.Bury(s.ID("a"), s.ID("c"), s.ID("d"))
		s.Rumours.Bury(s.ID("b"), s.ID("c"), s.ID("d"))
		pass(15 * time.Second)

		var blank []uint16
		for slot := uint16(0); slot < ring.Slots; slot += 16 {
			if s.Get(s.Servers(slot)[0]).Node.Engine().SlotStats(slot).Keys == 0 {
				blank = append(blank, slot)
			}
		}
		s.Get("a").Node.Engine().ListChanges(false)
		s.Get("b").Node.Engine().ListChanges(false)
		keys.write("changed", "new")
		pass(5 * time.Second)

		for _, name := range []string{"c", "d"} {
			clocks.Away(name, 20*time.Second)
			s.Do(name, "GET", "k")
			s.Rumours.Deaf(s.ID(name), false)
		}
		back(s, "c")
		back(s, "d")
		pass(5 * time.Second)
		hurry(s)
		pass(5 * time.Second)

		found := map[string]int{}
		for _, slot := range blank {
			e, _, _ := lookUp(t, s, slot, "changed")
			found[e.value]++
		}
		if found["old"] > 0 || found["new"] == 0 {
			t.Errorf("the values are %v", found)
		}
	})
}

// A backup that nobody had ended would keep new copies out once its giver is dead.
func TestCopiesOfAMoveEndWithIt(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		keys := slowlyMoving(t, s, "keep", "a", "b", "c", "d")
		wantOneCopy := func() {
			keys.check()
			pass(5 * time.Second)

			var entries int64
			for _, n := range s.Nodes {
				if !n.dead {
					entries += n.Node.Engine().Stats().Keys
				}
			}
			if want := 2 * len(keys.values); entries != int64(want) {
				t.Errorf("the nodes have %d entries, want %d", entries, want)
			}
		}

		openReplica(t, s, 1, "e", "a")
		hurry(s)
		wantOneCopy()

		for _, victim := range []string{"a", "b"} {
			die(s, victim)
			wantOneCopy()
		}
	})
}

func TestImportTurnsToTheBackupIfTheGiverIsBackUnnoticed(t *testing.T) {
	for name, fetch := range map[string]func(*Sim, *ledger){
		"a batch": func(s *Sim, _ *ledger) { hurry(s) },
		"a request": func(s *Sim, keys *ledger) {
			taker := s.Get("e").Node.Transfer()
			for key := range keys.values {
				if w := taker.Window(key.slot); w != nil {
					taker.Request(w, [][]byte{[]byte("absent")})
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				keys := slowlyMoving(t, s, "keep", "a", "b", "c", "d")
				openReplica(t, s, 1, "e", "a")
				pass(400 * time.Millisecond)

				s.Kill("a")
				s.Open("a", func(o *node.Options) { o.Replicas = 1 }) // it listens, but has not joined
				fetch(s, keys)
				pass(time.Second)

				die(s, "a")
				hurry(s)
				pass(8 * time.Second)
				keys.check()
			})
		})
	}
}
