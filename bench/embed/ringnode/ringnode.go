// Package ringnode opens the node of the two services that use ring-cache.
package ringnode

import (
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/bench/embed/service"
)

// Open returns a node that is ready, and the part of a cache that both services share.
func Open(c service.Config) (*ringcache.Node, service.Cache) {
	node, err := ringcache.Open(ringcache.Options{Addr: c.Addr, Seeds: c.Peers, MaxMemory: service.Memory})
	service.Must(err)
	for node.Ready() != nil {
		<-time.After(10 * time.Millisecond)
	}

	return node, service.Cache{Stop: node.Drain, Commands: func() uint64 { return node.Stats().Sessions.Commands }}
}
