package ringcache

import (
	"context"
	"sync"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/sdk/embedded"
	"github.com/ringcache/ringcache/internal/sdk/loader"
)

// Embedded lets the node be a [client.Options.Node]. Programs do not call it.
func (r *Node) Embedded() *embedded.Node {
	if r == nil {
		return nil
	}
	return r.n.Embedded()
}

// groupClient is the client that all groups of a node share. The node closes it.
type groupClient struct {
	once  sync.Once
	store loader.Store
	err   error
}

// groupStore returns the groups' way to the cluster. It has the timeout and the near cache of the
// node's own calls, so that each sees the other's writes.
func (r *Node) groupStore() (loader.Store, error) {
	g := &r.groups
	g.once.Do(func() {
		host := r.n.Embedded()
		host.Near = r.n.Near()

		attach := host.Attach
		host.Attach = func(c *embedded.Client) (func(), error) {
			g.store = c.Store
			return attach(c)
		}

		_, g.err = client.Open(context.Background(), client.Options{
			Node: host, Timeout: host.Routes.Timeout(), Near: client.NearOff, StaleBytes: -1, Logger: r.n.Logger(),
		})
	})

	return g.store, g.err
}
