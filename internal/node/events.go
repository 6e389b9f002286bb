package node

import (
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// Record records an event about this node.
func (n *Node) Record(e event.Event) { n.control.Record(e) }

// userOf names the user of a session; "" for an embedded call.
func userOf(s Session) string {
	if s != nil {
		return s.UserName()
	}
	return ""
}

// recordFlush records FLUSHALL or FLUSHDB, unless its reply, which begins at from, is an error.
func (n *Node) recordFlush(r *request, from int) {
	if from < len(r.w.Buf) && r.w.Buf[from] != '-' {
		what := strings.ToUpper(r.cmd.Name)
		if r.cmd.ID == command.FlushDB && r.db != 0 {
			what += " " + r.db.String()
		}
		n.Record(event.New(event.Flushed, what).By(userOf(r.session)))
	}
}
