package peer

import (
	"context"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// AskOnce sends a command to an address that need not be a member's, and says who has answered. It has a
// connection of its own, because those of the lanes are pruned.
func (l *Conns) AskOnce(ctx context.Context, addr, command string) (topology.NodeID, resp.Value, error) {
	c, err := respclient.Dial(ctx, addr, l.patient())
	if err != nil {
		return topology.NodeID{}, resp.Value{}, err
	}
	defer c.Close()

	answer, err := c.Do(ctx, resp.AppendCommandStrings(nil, command))
	return c.PeerID(), answer, err
}
