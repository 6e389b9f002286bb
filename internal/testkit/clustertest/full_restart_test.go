package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

const (
	fullMemory = 16 << 20
	rowsToFill = 3 * fullMemory / heatValue
)

// newFullWithFiles is a cluster with the production settings whose memory is full. An eighth of its rows are in use.
func newFullWithFiles(t *testing.T, s *Sim, dir string) *heated {
	h := newHeated(t, s, 0, func(o *node.Options) {
		o.MaxMemory = fullMemory
		o.WarmDir = dir
		o.Replicas = 1
	})
	pass(4 * time.Second) // until holders accept the slots that have just moved

	h.write("row", rowsToFill)
	for i := 0; i < rowsToFill; i += 8 {
		key := fmt.Sprint("row", i)
		h.read(key)
		if h.read(key) {
			h.hot = append(h.hot, key)
		}
	}
	pass(15 * time.Second)

	return h
}

func (h *heated) servedKeys() (keys int64) {
	for _, n := range h.Nodes {
		if !n.dead {
			keys += n.Node.Engine().Stats().ServedKeys
		}
	}

	return keys
}

func TestRestartOfAFullNodeMovedAllItsEntries(t *testing.T) {
	const written = 300

	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		h := newFullWithFiles(t, s, dir)
		keys := h.servedKeys()
		_, _, before := s.Net.Traffic()

		// Evictions have used up the reads of some. Those would depend on their copies, of which a drain can evict a few.
		h.check()
		h.check()

		h.drain("a")
		h.check() // in case that it never returns
		h.write("new", written)
		h.join("a", "b")
		pass(5 * time.Second)
		h.check()

		moved := s.Get("a").Node.Transfer().Figures().Moved
		_, _, after := s.Net.Traffic()
		t.Logf("%d keys moved back; %d bytes between the nodes; %d of %d keys are left", moved, after-before, h.servedKeys(), keys)

		if moved > written {
			t.Errorf("%d keys have moved back, and only %d were written", moved, written)
		}
		if h.servedKeys() < keys*96/100 { // rows that move displace colder ones
			t.Errorf("%d of %d keys are left", h.servedKeys(), keys)
		}
	})
}

// The hot rows are more than the copies can hold.
func TestStopOfAFullNodeMovesHotRowsButNotColdOnes(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		h := newFullWithCopies(t, s, func(o *node.Options) {
			o.WarmDir = dir
			o.ReplicaMemory = 0.05
		})
		h.heatUp(900)
		h.check() // the last evictions may have used up their reads
		keys := h.servedKeys()

		h.drain("a")
		h.check()

		// Had the cold rows displaced as many of the others' keys, a third would be missing now.
		h.join("a", "b")
		t.Logf("%d of %d keys are left", h.servedKeys(), keys)
		if h.servedKeys() < keys*80/100 {
			t.Error("want 80 per cent")
		}
	})
}
