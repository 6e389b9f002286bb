package node

import (
	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/feature"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/transport/server"
)

var _ server.Selector = (*Node)(nil)

// Databases is part of server.Selector.
func (n *Node) Databases() int { return n.o.Databases }

// Unusable is part of server.Selector.
func (n *Node) Unusable(db dbkey.DB) string {
	if older := n.Features().Lacking(feature.Databases); db != 0 && older != "" {
		return exec.OlderMemberError(older)
	}
	return ""
}

// dbOf returns the database of a session. Embedded calls have none, and work in database 0.
func dbOf(s Session) dbkey.DB {
	if s == nil {
		return 0
	}
	return s.DB()
}

// flushes counts the flushes of any or all databases.
func (n *Node) flushes() uint64 { return n.eng.Flushes() + n.eng.DBFlushes() }

// flush runs FLUSHALL or FLUSHDB on a member of a cluster.
func (n *Node) flush(r *request) {
	switch {
	case !exec.ValidFlush(r.args):
		n.run(r, nil)
		return
	case r.cmd.ID == command.FlushAll || n.o.Databases == 1:
		n.run(r, nil)
		n.flushed()
	default:
		// Imports go on, for the other databases. The engine bars this one from those that are open,
		// and the barrier, which is told first, from those that open later.
		n.barrier.FlushingDB(r.db)
		alone := n.eng.Keyspace(nil).In(r.db).Alone()
		n.run(r, nil)
		if alone { // no copy is left, so the owners may as well begin anew
			n.barrier.DropCopies(func(uint16, handoff.Peer) bool { return false })
		}
	}
}
