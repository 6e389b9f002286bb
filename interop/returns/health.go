package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	healthEvery = time.Second
	// healthKeys is how many names are tried for a key of a machine's own node.
	healthKeys = 1000
)

// healthCheck is the GET that a framework sends through its machine's proxy, whether or not users can reach that machine.
// Nothing judges its answers. It is safe for concurrent use.
type healthCheck struct {
	door *door
	key  atomic.Int64
}

func healthKey(number int64) string { return fmt.Sprint("health:", number) }

// aim picks a key of a node, if it has slots. Only such a key makes the node take the health check for a client.
func (h *healthCheck) aim(owners fleet.SlotTable, node string) {
	for number := range int64(healthKeys) {
		if owners[ring.SlotString(healthKey(number))] == node {
			h.key.Store(number)
			return
		}
	}
}

// live checks until ctx ends.
func (h *healthCheck) live(ctx context.Context) {
	proc.Every(ctx, healthEvery, func() { h.door.client.Get(ctx, healthKey(h.key.Load())) })
}
