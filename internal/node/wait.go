package node

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/replica"
	"github.com/ringcache/ringcache/internal/node/dispatch"
)

// firstWaitCovers is how far a connection's first WAIT looks back at least. A pool or a shell script
// may have made the write on another connection.
const firstWaitCovers = 15 * time.Second

// lastWait says which writes a connection's next WAIT is about: those since its last one. Otherwise a
// single value that had no room would spoil every answer from then on.
type lastWait struct {
	covered replica.Mark // where the writes of the last one began
	next    replica.Mark // where those of the next one begin
	command uint16       // the number of the last one among the connection's commands
}

// waitForCopies returns how many holders have stored the writes that a session asks about. s may be nil.
func (c *copies) waitForCopies(ctx context.Context, s Session, enough int) int {
	streams := c.streams
	if s == nil || !dispatch.IsClient(s) { // an embedded call, or a peer
		_, stored := streams.Wait(ctx, enough, streams.MarkAgo(firstWaitCovers))
		return stored
	}

	st := notesOf(s)
	if st.lastWait == nil {
		first := streams.MarkAgo(max(s.Age(), firstWaitCovers))
		st.lastWait = &lastWait{covered: first, next: first}
	}

	last := st.lastWait
	if s.Commands()-last.command > 1 { // else it only asks again
		last.covered = last.next
	}
	last.command = s.Commands()

	arrived, stored := streams.Wait(ctx, enough, last.covered)
	if arrived >= max(enough, 1) {
		last.next = streams.Mark()
	}
	return stored
}
