// Package embedded owns what a node and a client in one process know of each other, so that neither
// has to import the other. It never does anything itself. Its functions are safe for concurrent use.
package embedded

import (
	"context"

	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Node is what a client needs of the node in its process.
type Node struct {
	Local *respclient.Local
	// Routes has the node's table of slots.
	Routes *respclient.Router
	// Conn signs in at the other members as the node does.
	Conn respclient.Options
	// Get is the short way to a string of database 0, nil if the key is missing. After false, ask Local.
	Get func(ctx context.Context, slot uint16, key string) (value []byte, done bool)
	// Report is nearcache.Options.ReportLocally.
	Report nearcache.Reporter
	// Attach makes the node end a client before itself. The client calls detach if it ends first.
	Attach func(*Client) (detach func(), err error)
	// Near, if set, replaces the client's own near cache, and outlives it.
	Near *nearcache.Cache
}

// Embedded makes a Node a client.Node.
func (n *Node) Embedded() *Node { return n }

// Client is what a node and its groups need of a client.
type Client struct {
	Store loader.Store
	// Drain waits a while for failed and delayed deletes.
	Drain func(context.Context)
	Close func() error
}
