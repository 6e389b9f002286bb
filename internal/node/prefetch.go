package node

import (
	"github.com/ringcache/ringcache/internal/engine"
	"github.com/ringcache/ringcache/internal/ring"
)

// Prefetch is told what may be the keys of commands that follow at once, up to
// engine.MaxPrefetch of them.
func (n *Node) Prefetch(keys [][]byte) {
	var slots [engine.MaxPrefetch]uint16
	keys = keys[:min(len(keys), len(slots))]
	for i, k := range keys {
		slots[i] = ring.Slot(k)
	}
	n.eng.Prefetch(slots[:len(keys)], keys)
	for i := 0; n.transfer.Open() && i < len(keys); i++ {
		n.prefetch(slots[i], keys[i])
	}
}
