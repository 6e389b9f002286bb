package node

import (
	"context"

	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// Parts are the parts of a node that its process works with.
type Parts struct {
	Node    *Node
	Local   server.Local
	Control *control.Service
	Server  *server.Server
	Deleter Deleter
}

type partsKey struct{}

// WithParts returns a context that makes ringcache.OpenContext fill p in. This keeps the
// parts out of the public API.
func WithParts(ctx context.Context, p *Parts) context.Context {
	return context.WithValue(ctx, partsKey{}, p)
}

// ShareParts fills in what WithParts has asked for, if anything.
func (n *Node) ShareParts(ctx context.Context, srv *server.Server) {
	if p, ok := ctx.Value(partsKey{}).(*Parts); ok {
		*p = Parts{n, srv.Local(), n.control, srv, n.deleter}
	}
}
