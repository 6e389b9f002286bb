package node

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// noteStart takes the barrier's word on the start of all nodes. Package dispatch applies the setting await-members by it.
func (n *Node) noteStart(start *handoff.Start) {
	was := n.startOfAll.Swap(start)
	awaited := was != nil && was.Awaiting
	awaits := start != nil && start.Awaiting

	switch {
	case awaits && !awaited:
		left := time.Duration(start.Until-n.eng.Now()) * time.Millisecond
		n.log.Info("all nodes were stopped; until they are back, commands that must not take their key for absent get "+replycode.Starting,
			"for_at_most", left.String())
	case awaited && start == nil:
		n.log.Warn("not all nodes are back within await-members; their keys are misses now, see `ringcache cluster status`",
			"waited", n.o.AwaitMembers.String())
	case awaited && !awaits:
		n.log.Info("all nodes that were stopped are back")
	}
}

// lacksMajority tells whether most members may be serving on the other side of a cut.
func (n *Node) lacksMajority() bool {
	view, absent := n.absent.Read()

	return (view != nil) && absent.Outnumbers(view.Len(), n.clock.Now())
}
