package operate

import (
	"context"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/link"
)

// stopPoll is how often Stop looks whether a member has ended.
const stopPoll = 20 * time.Millisecond

// StopObstacles lists why these members cannot be stopped together, with their
// content if keep is set.
func StopObstacles(nodes []Node, keep bool) (out []string) {
	for i := range nodes {
		switch e, f := &nodes[i], &nodes[i].Figures; {
		case !e.Answers:
			out = append(out, e.Addr+" does not answer")
		case f.DrainLimitMS == 0:
			out = append(out, e.Addr+" runs an older version: upgrade it first")
		case keep && !f.KeepsEntries:
			out = append(out, e.Addr+" has nowhere to keep its entries: give it a data-dir or warm-dir")
		case keep && e.moving():
			out = append(out, e.Addr+" is moving slots or keys: run `ringcache cluster wait` first")
		}
	}
	return out
}

// Stop stops the whole cluster and waits until each member has closed its
// connection, which it does after writing its entries. unseen are the members that
// stop too, but that this client cannot reach to watch.
func (c *Client) Stop(ctx context.Context, keep bool) (members int, unseen []string, err error) {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return 0, nil, err
	}
	var watched []*link.Conn
	for i := range nodes {
		conn, err := link.Dial(ctx, nodes[i].Addr, c.o)
		if err != nil {
			unseen = append(unseen, nodes[i].Addr)
			continue
		}
		defer conn.Close()
		watched = append(watched, conn)
	}
	mode := "DISCARD"
	if keep {
		mode = "KEEP"
	}
	v, err := c.Ask(ctx, "RING", "STOP", mode)
	if err != nil {
		return 0, nil, err
	}
	for _, conn := range watched {
		for conn.Err() == nil {
			select {
			case <-time.After(stopPoll):
			case <-ctx.Done():
				return 0, nil, fmt.Errorf("%w; the cluster is stopping, but %s has not ended yet", ctx.Err(), conn.Addr())
			}
		}
	}
	return int(v.Int), unseen, nil
}
