package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

func (h *heated) replicaKeys() (keys int64) {
	for _, n := range h.Nodes {
		if !n.dead {
			keys += n.Node.Engine().Stats().ReplicaKeys
		}
	}

	return keys
}

// crash kills a node, leaves time for refills, and returns how many keys are left.
func (h *heated) crash(name string) int64 {
	dieRefusing(h.Sim, name)
	h.Settled(everySlot()...)
	pass(8 * time.Second)

	return h.servedKeys()
}

// newFullyCopied is a full cluster that has a copy of nearly every key. Half of the keys are in use.
func newFullyCopied(t *testing.T, s *Sim, dir string) *heated {
	h := newFullWithCopies(t, s, func(o *node.Options) {
		o.ReplicaMemory = 0.5
		o.WarmDir = dir
	})
	h.heatUp(int(h.servedKeys() / 2))
	pass(15 * time.Second)

	return h
}

// Between two nodes the hot keys exceed rank.HotPercent of the copies, so lots decide among them. Two crashes
// leave 72 to 80 per cent of them.
func TestCrashEvictsNoKeysOfTheSurvivors(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		h := newFullyCopied(t, s, "")
		keys := h.servedKeys()

		afterOne := h.crash("c")
		afterTwo := h.crash("b")

		if (100*afterOne/keys < 97) || (100*h.hotLeft()/len(h.hot) < 60) {
			t.Errorf("of %d keys, one crash leaves %d and two %d, with %d of %d hot ones; want 97 %% after one, and 60 %% of the hot ones",
				keys, afterOne, afterTwo, h.hotLeft(), len(h.hot))
		}
	})
}

func TestCopiesStayedFewAfterAnAbsence(t *testing.T) {
	for name, end := range map[string]func(h *heated){
		"replaced":       func(h *heated) { h.join("d", "a") },
		"never returned": func(*heated) { pass(2 * time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			simulate(t, func(t *testing.T, s *Sim) {
				h := newFullyCopied(t, s, dir)
				h.drain("c")
				end(h)
				h.flood("new", 2000)
				pass(15 * time.Second)

				t.Logf("%d copies of %d keys", h.replicaKeys(), h.servedKeys())
				if h.replicaKeys() < h.servedKeys()*90/100 {
					t.Error("want 90 per cent")
				}
			})
		})
	}
}

func TestNodesWithRoomWaitOnlyForAMemberThatSaved(t *testing.T) {
	const keys = 900

	for _, c := range []struct {
		saves, waits bool
	}{
		{true, true},
		{false, false},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			dir := t.TempDir()
			simulate(t, func(t *testing.T, s *Sim) {
				h := newHeated(t, s, keys, func(o *node.Options) {
					o.MaxMemory = fullMemory
					o.WarmDir = dir
					o.Replicas = 1
				})
				pass(8 * time.Second)

				if c.saves {
					h.drain("c")
				} else {
					dieRefusing(s, "c")
				}
				pass(8 * time.Second)
				if copies := h.replicaKeys(); (copies < keys) != c.waits {
					t.Errorf("after 8 s, %d of %d keys have a copy", copies, keys)
				}

				pass(22 * time.Second)
				if copies := h.replicaKeys(); copies != keys {
					t.Errorf("after 30 s, %d of %d keys have a copy", copies, keys)
				}
			})
		})
	}
}
