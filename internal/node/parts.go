package node

import (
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

// PartsWith returns the parts of a node that has a server in front of it.
func (n *Node) PartsWith(srv *server.Server) Parts {
	return Parts{n, srv.Local(), n.control, srv, n.deleter}
}
