package clustertest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// heatValue is the size of the values of a heated cluster, and heatMemory that of its nodes.
const (
	heatValue  = 1000
	heatMemory = 2 << 20
)

// heated is a cluster of a, b and c with keys of which some were read again and again.
type heated struct {
	*Sim
	t   *testing.T
	hot []string
}

// newHeated writes so many keys, and reads a fifth of those that stay.
func newHeated(t *testing.T, s *Sim, keys int, change func(*node.Options)) *heated {
	s.Change = func(o *node.Options) {
		o.MaxMemory, o.JoinSteps = heatMemory, 2
		change(o)
	}
	for _, name := range []string{"a", "b", "c"} {
		s.Add(name, "a")
	}
	s.Settled(everySlot()...)
	h := &heated{Sim: s, t: t}
	h.write("key", keys)
	for i := 0; i < keys; i += 5 {
		key := fmt.Sprint("key", i)
		h.read(key)
		if h.read(key) {
			h.hot = append(h.hot, key)
		}
	}
	return h
}

func (h *heated) owner(key string) (*SimNode, uint16) {
	slot := ring.SlotString(key)
	return h.Get(h.Servers(slot)[0]), slot
}

func (h *heated) write(prefix string, keys int) {
	value := string(make([]byte, heatValue))
	for i := range keys {
		key := fmt.Sprint(prefix, i)
		n, slot := h.owner(key)
		put(h.t, n, slot, key, value, time.Hour)
	}
}

func (h *heated) read(key string) bool {
	n, slot := h.owner(key)
	_, _, err := n.Node.Engine().Get(slot, []byte(key), nil)
	return err == nil
}

func (h *heated) drain(name string) {
	err := h.Get(name).Node.Drain(context.Background())
	if err != nil {
		h.t.Fatal(err)
	}
	h.Kill(name)
	h.Settled(everySlot()...)
}

func (h *heated) join(name, seed string) {
	h.Add(name, seed)
	h.Settled(everySlot()...)
	h.quiet(h.t)
}

// check reads every hot key for the first time since they were chosen.
func (h *heated) check() {
	h.t.Helper()
	left := 0
	for _, key := range h.hot {
		if h.read(key) {
			left++
		}
	}
	if left != len(h.hot) || left < 400 {
		h.t.Errorf("%d of %d hot keys are left", left, len(h.hot))
	}
}

func TestRollingRestartOfFullNodesLostHotKeys(t *testing.T) {
	for _, policy := range []string{"s3fifo", "lru"} { // the engine's tests try all
		t.Run(policy, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				h := newHeated(t, s, 7000, func(o *node.Options) {
					o.Policy = policy
					if policy == "lru" { // with replicas it keeps only 93 to 100 per cent of the hot keys
						withoutReplicas(o)
					}
				})
				for _, pair := range [][2]string{{"a", "b"}, {"b", "c"}, {"c", "a"}} {
					h.drain(pair[0])
					h.join(pair[0], pair[1])
				}
				h.check()
			})
		})
	}
}

func TestSmallNodeThatJoinedLostHotKeys(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		h := newHeated(t, s, 7000, func(o *node.Options) {
			if o.Host == "d" {
				o.MaxMemory /= 4
			}
		})
		h.join("d", "a")
		h.check()
	})
}

// The copies were made before any read. Once they have taken over, clients fill the memory.
func TestCopiesThatTookOverSeemedUnread(t *testing.T) {
	for name, leave := range map[string]func(h *heated){
		"final sync": func(h *heated) { h.drain("c") },
		"crash": func(h *heated) {
			pass(3 * time.Second)
			die(h.Sim, "c")
			h.Settled(everySlot()...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				h := newHeated(t, s, 0, func(o *node.Options) { o.Replicas, o.Policy = 1, "lfu" })
				h.write("key", 2100)
				copied(t, s, 1, "a", "b", "c")
				pass(3 * time.Second)
				for i := 0; i < 2100; i += 5 {
					key := fmt.Sprint("key", i)
					h.read(key)
					h.read(key)
					h.hot = append(h.hot, key)
				}
				leave(h)
				h.write("new", 4000)
				h.check()
			})
		})
	}
}
