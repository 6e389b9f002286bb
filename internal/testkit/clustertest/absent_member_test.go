package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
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
func newFullyCopied(t *testing.T, s *Sim, rebuild, dir string) *heated {
	h := newFullWithCopies(t, s, func(o *node.Options) {
		o.ReplicaMemory = 0.5
		o.ReplicaRebuild = rebuild
		o.WarmDir = dir
	})
	h.heatUp(int(h.servedKeys() / 2))
	pass(15 * time.Second)

	return h
}

// Between two nodes the hot keys exceed rank.HotPercent of the copies, so lots decide among them. Two crashes
// leave 93 to 100 per cent of them with eager, and 72 to 80 with gentle.
func TestCrashEvictedTheKeysOfTheSurvivors(t *testing.T) {
	for rebuild, want := range map[string]struct{ keysAfterOne, hotAfterTwo int }{ // per cent
		setting.RebuildEager:  {70, 85},
		setting.RebuildGentle: {97, 60},
	} {
		t.Run(rebuild, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				h := newFullyCopied(t, s, rebuild, "")
				keys := h.servedKeys()

				afterOne := h.crash("c")
				afterTwo := h.crash("b")
				t.Logf("of %d keys, one crash leaves %d and two %d, with %d of %d hot ones", keys, afterOne, afterTwo, h.hotLeft(), len(h.hot))

				if int(100*afterOne/keys) < want.keysAfterOne || 100*h.hotLeft()/len(h.hot) < want.hotAfterTwo {
					t.Errorf("want %+v per cent", want)
				}
			})
		})
	}
}

func TestCopiesStayedFewAfterAnAbsence(t *testing.T) {
	for name, end := range map[string]func(h *heated){
		"replaced":       func(h *heated) { h.join("d", "a") },
		"never returned": func(*heated) { pass(2 * time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			simulate(t, func(t *testing.T, s *Sim) {
				h := newFullyCopied(t, s, setting.RebuildLazy, dir)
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

func TestOnlyLazyNodesWithRoomWaitForAMemberThatSaved(t *testing.T) {
	const keys = 900

	for _, c := range []struct {
		rebuild      string
		saves, waits bool
	}{
		{setting.RebuildLazy, true, true},
		{setting.RebuildLazy, false, false},
		{setting.RebuildGentle, true, false},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			dir := t.TempDir()
			simulate(t, func(t *testing.T, s *Sim) {
				h := newHeated(t, s, keys, func(o *node.Options) {
					o.MaxMemory = fullMemory
					o.WarmDir = dir
					o.Replicas = 1
					o.AfterCrash = setting.AfterCrashKeep
					o.ReplicaRebuild = c.rebuild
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
