package crossdc_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// forgotten is how long it takes until a link remembers none of the keys that it has carried.
const forgotten = 65 * time.Second

// ownedBy returns those keys that a node serves.
func (s *site) ownedBy(i int, keys []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return s.owner(key) != s.Get(s.node(i)).Node })
}

func (s *site) present(keys []string) int {
	return s.count(keys, func(engine.Item) bool { return true })
}

// crashUnreplicated makes changes that the replicas of east2 miss, and crashes it.
func crashUnreplicated(w *world, east *site, change func()) {
	w.net.Block("east1", "east2", true)
	change()
	pass(4 * soon)

	east.crash(2)
}

func TestATakeoverBringsNoOldValueBackToEitherCluster(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(2, 1)
		list := func(prefix string) []string { return east.ownedBy(2, shared(east, west, prefix, 100)) }
		untouched := list("untouched:")
		deletedWest := slices.Concat(list("west:"), list("session:west:"))
		deletedEast := slices.Concat(list("east:"), list("session:east:"))
		changedWest := list("changed-west:")
		changedEast := list("changed-east:")
		pass(forgotten)

		crashUnreplicated(w, east, func() {
			west.del(deletedWest...)
			east.del(deletedEast...)
			west.set("new", 0, changedWest...)
			east.set("new", 0, changedEast...)
		})
		changed := slices.Concat(deletedWest, deletedEast, changedWest, changedEast)

		for _, wait := range []time.Duration{warm, ageWithin + time.Minute} {
			pass(wait)
			for _, s := range []*site{east, west} {
				s.wantHolding(0, "old", changed)
				s.wantHolding(len(untouched), "old", untouched)
			}
		}
	})
}

func TestATakeoverAgesWhatTheTwinNeverHeardOf(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(2, 1)
		deleted := east.ownedBy(2, shared(east, west, "k", 100))
		pass(forgotten)

		w.net.Block("east2", "west1", true)
		east.del(deleted...)
		pass(soon) // too briefly for a record of link lag
		east.crash(2)

		pass(warm)
		west.wantHolding(len(deleted), "old", deleted)

		pass(ageWithin + time.Minute)
		east.wantHolding(0, "old", deleted)
		west.wantHolding(0, "old", deleted)
	})
}

func TestATakeoverEndsNoSessionInEitherCluster(t *testing.T) {
	for name, linkBytes := range map[string]option{"with values": func(*node.Options) {}, "without values": invalidationsOnly} {
		t.Run(name, func(t *testing.T) {
			story(t, func(w *world) {
				east, west := w.pair(2, 1, linkBytes)
				sites := []*site{east, west}
				for _, s := range sites {
					s.set("in", time.Hour, slices.Concat(keys("session:"+s.name, 50), keys("undeclared:"+s.name, 50))...)
				}
				pass(forgotten)

				east.set("again", time.Hour, keys("session:east", 25)...)
				pass(time.Second)
				east.crash(2)

				for range 6 {
					pass(warm)
					for _, s := range sites {
						for _, key := range keys("undeclared:"+s.name, 50) {
							s.want("1", "EXPIRE "+key+" 3600")
						}
					}
					pass(2 * time.Minute)
				}

				for _, s := range sites {
					if idle := keys("session:"+s.name, 50); s.outliving(30*time.Minute, idle) != len(idle) {
						w.Errorf("%s: %d of %d idle sessions have kept their TTL, want all", s.name, s.outliving(30*time.Minute, idle), len(idle))
					}
				}
			})
		})
	}
}

// Its sessions are short, since only an entry that ends within ten minutes can be taken for an aged one.
func TestSessionsOutlastARestartDuringTheAgeingAfterATakeover(t *testing.T) {
	for name, atTwin := range map[string]bool{"of the twin": true, "of the replicas": false} {
		t.Run(name, func(t *testing.T) {
			story(t, func(w *world) {
				east, west := w.pair(2, 1, w.withDisk(), invalidationsOnly)
				ageing := east
				if atTwin {
					ageing = west
				}

				sessions := keys("session:", 50)
				ageing.set("in", 5*time.Minute, sessions...)
				ageing.set("cached", time.Hour, besides(sessions)...)
				pass(forgotten)

				if !atTwin {
					west.do("DELPREFIX purged:")
					pass(time.Second)
				}
				east.crash(2)
				pass(warm)
				ageing.restart(1)

				for range 3 {
					pass(30 * time.Second)
					for _, key := range sessions {
						ageing.want("1", "EXPIRE "+key+" 300")
					}
				}
			})
		})
	}
}

// besides returns for each key an undeclared one in the same slot.
func besides(keys []string) (others []string) {
	for _, key := range keys {
		others = append(others, "beside:{"+key+"}")
	}

	return others
}

func TestATakeoverAfterAFlushEndsNoLaterSession(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(2, 1, invalidationsOnly)
		sessions := keys("session:", 50)
		west.set("cached", time.Hour, besides(sessions)...)
		pass(forgotten)

		east.Do("east2", "FLUSHALL")
		pass(warm)
		west.set("in", time.Hour, sessions...)
		pass(forgotten)

		east.crash(2)
		pass(warm)
		if got := west.outliving(30*time.Minute, sessions); got != len(sessions) {
			w.Errorf("%d of %d sessions that began after the flush have kept their TTL, want all", got, len(sessions))
		}
	})
}

func TestCopiesAgeIfTheTwinCannotNameItsRecentChanges(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(2, 1)
		untouched := east.ownedBy(2, shared(east, west, "untouched:", 100))
		purged := east.ownedBy(2, shared(east, west, "purged:", 100))
		sessions := keys("session:", 50)
		east.set("in", time.Hour, sessions...)
		pass(forgotten)

		crashUnreplicated(w, east, func() { west.do("DELPREFIX purged:") })
		pass(warm)
		if east.present(purged) == 0 {
			w.Fatal("the replicas have heard of the deletion, want them to miss it")
		}

		pass(ageWithin + time.Minute)
		for _, s := range []*site{east, west} {
			s.wantHolding(0, "old", purged)
			s.wantHolding(len(untouched), "old", untouched)
			s.wantHolding(len(sessions), "in", sessions)
		}
	})
}

func TestValuesThatCopiesGaveDuringASplitAreTakenBack(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(2, 1)
		deleted := east.ownedBy(2, shared(east, west, "k", 100))
		pass(forgotten)

		owner := east.Get("east2").Node
		w.net.Block("east2", "west1", true)
		w.net.Block("east1", "east2", true)
		east.Rumours.Bury(east.ID("east1"), east.ID("east2"))
		east.Rumours.Bury(east.ID("east2"), east.ID("east1"))
		pass(forgotten)

		for _, key := range deleted {
			if _, err := owner.Delete(w.Context(), key); err != nil {
				w.Fatal(err)
			}
		}
		w.net.Block("east2", "west1", false)
		pass(2 * forgotten)

		w.net.Block("east1", "east2", false)
		east.Rumours.Tell(east.ID("east1"), east.ID("east2"))
		east.Rumours.Tell(east.ID("east2"), east.ID("east1"))
		pass(ageWithin + time.Minute)
		east.wantHolding(0, "old", deleted)
		west.wantHolding(0, "old", deleted)
	})
}

func TestARestartWithReplicasAgesNothingAtTheTwin(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(2, 1, w.withDisk())
		all := shared(east, west, "k", 200)
		pass(forgotten)

		east.restart(2)
		pass(warm)
		if got := west.outliving(time.Hour, all); got != len(all) {
			w.Errorf("%d of %d keys at the twin have kept their TTL, want all", got, len(all))
		}
	})
}
