package node

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node/dispatch"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/stats"
)

const (
	// maxRelayBytes bounds, in bytes, the messages that wait for one peer; beyond it
	// they are dropped and counted. maxRelayBatch and maxRelayMessages bound what is
	// sent at once.
	maxRelayBytes    = 8 << 20
	maxRelayBatch    = 256 << 10
	maxRelayMessages = 4096
	// messageOverhead is what a message takes beside its bytes.
	messageOverhead = 48
	// relayTimeout is how long a peer may take to accept a batch.
	relayTimeout = time.Second
)

// messageRelay forwards published messages to the other members. Each peer has a queue and a
// goroutine only while messages are waiting for it.
type messageRelay struct {
	n *Node

	mu     sync.Mutex
	closed bool
	peers  map[string]*relayQueue // by address; only those with something to send

	sent, dropped atomic.Uint64 // messages, once for each peer
}

// relayQueue holds the messages for one peer: channel, message, channel, message ...
type relayQueue struct {
	parts [][]byte
	bytes int
}

// Register implements service.Service.
func (c *messageRelay) Register(r *service.Registry) {
	r.MemberCommand(c.publishFromPeer, command.RCPublish)
	r.LoopCommand(func(s Session, cmd *command.Command, args [][]byte, w *resp.Writer, _ bool) bool {
		if cmd.ID == command.Publish {
			// Nothing else would tell a proxy that only publishes to turn to another node, before this one closes.
			if c.n.draining.Load() && dispatch.IsProxy(s) && c.n.Moved(s, 0, w) {
				return true
			}
			c.n.noteKeyless(s)
		}
		c.publishCommand(cmd, args, w)
		return true
	}, command.Publish, command.SPublish)

	c.n.registerFeeds(r)
	r.Hook(service.Hooks{RunWithServer: c.shardLoop, Leave: c.close, Figures: func(st *stats.Node, _ info.Selection) {
		st.Clients.MessagesSent = c.sent.Load()
		st.Clients.MessagesDropped = c.dropped.Load()
	}})
}

// publishCommand answers PUBLISH and SPUBLISH.
func (c *messageRelay) publishCommand(cmd *command.Command, args [][]byte, w *resp.Writer) {
	shard := cmd.ID == command.SPublish
	if shard && c.n.Moved(nil, ring.Slot(args[1]), w) {
		return
	}
	if shard && c.n.front != nil && !c.n.eng.Serving(ring.Slot(args[1])) { // the publisher is here before its slot
		c.n.front.NoteTurn()
	}
	w.Int(int64(c.deliver(args[1], args[2], shard)))
}

// deliver sends a message to this node's subscribers, whom it counts, and relays it unless its
// channel is a shard channel.
func (c *messageRelay) deliver(channel, message []byte, shard bool) (heard int) {
	if c.n.front != nil {
		heard = c.n.front.Publish(channel, message, shard)
	}
	if shard {
		c.n.SpentOnMessage(channel, message, heard)
	} else {
		c.relay(channel, message)
	}
	return heard
}

// scriptMessages implements exec.Messages.
type scriptMessages struct{ n *Node }

func (m scriptMessages) Publish(channel, message []byte, shard bool) {
	m.n.messageRelay.deliver(channel, message, shard)
}

func (m scriptMessages) Receivers(channel []byte, shard bool) int {
	if m.n.front == nil {
		return 0
	}
	return m.n.front.Receivers(channel, shard)
}

// relay queues a message for every other member.
func (c *messageRelay) relay(channel, message []byte) {
	p := c.n.pub.Load()
	if p.view.Len()+len(p.returning) < 2 {
		return
	}
	pair := make([]byte, 0, len(channel)+len(message))
	pair = append(append(pair, channel...), message...)
	channel, message = pair[:len(channel):len(channel)], pair[len(channel):]
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	for i := range p.view.Len() {
		if m := p.view.Member(i); m.ID != c.n.id && !slices.Contains(p.returning, m.Addr()) {
			c.relayTo(m.Addr(), channel, message)
		}
	}
	for _, addr := range p.returning {
		c.relayTo(addr, channel, message)
	}
}

// relayTo queues a message for one peer. The relay's mutex is held.
func (c *messageRelay) relayTo(addr string, channel, message []byte) {
	q := c.peers[addr]
	if q == nil {
		q = new(relayQueue)
		if c.peers == nil {
			c.peers = map[string]*relayQueue{}
		}
		c.peers[addr] = q
		c.n.wg.Go(func() { c.relayLoop(addr, q) }) // ends when nothing waits, or with the node
	}
	size := len(channel) + len(message) + messageOverhead
	if q.bytes+size > maxRelayBytes {
		c.dropped.Add(1)
		return
	}
	q.bytes += size
	q.parts = append(q.parts, channel, message)
}

// relayLoop sends a peer's queue in batches until it is empty. A batch that fails is dropped, since
// delivery is at most once.
func (c *messageRelay) relayLoop(addr string, q *relayQueue) {
	for {
		batch := c.nextBatch(addr, q)
		if batch == nil {
			return
		}
		args := append(make([][]byte, 0, len(batch)+1), []byte("RC.PUBLISH"))
		ctx, cancel := context.WithTimeout(c.n.ctx, relayTimeout)
		v, err := c.n.conns.Lane(peer.Messages).Do(ctx, addr, resp.AppendCommand(nil, append(args, batch...)...))
		cancel()
		for _, m := range c.n.View().Members() {
			if m.Addr() == addr {
				c.n.conns.Report(c.n.ctx, m.ID, err)
			}
		}
		if err == nil && v.Kind != resp.Error {
			c.sent.Add(uint64(len(batch) / 2))
			continue
		}
		c.dropped.Add(uint64(len(batch) / 2))
		c.n.log.Debug("published messages did not reach a peer", "peer", addr, "messages", len(batch)/2, "error", cmp.Or(err, v.Err()))
	}
}

// nextBatch takes the next batch from a queue. If there is none, it removes the queue and returns
// nil.
func (c *messageRelay) nextBatch(addr string, q *relayQueue) [][]byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(q.parts) == 0 || c.closed {
		c.dropped.Add(uint64(len(q.parts) / 2))
		delete(c.peers, addr)
		return nil
	}
	size, n := 0, 0
	for n < len(q.parts) && n < 2*maxRelayMessages && (n == 0 || size < maxRelayBatch) {
		size += len(q.parts[n]) + len(q.parts[n+1]) + messageOverhead
		n += 2
	}
	batch := q.parts[:n:n]
	q.parts = q.parts[n:]
	q.bytes -= size
	if len(q.parts) == 0 {
		q.parts = nil
	}
	return batch
}

// close rejects all further messages.
func (c *messageRelay) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
}

// publishFromPeer answers RC.PUBLISH <channel> <message> [<channel> <message> ...].
func (c *messageRelay) publishFromPeer(from topology.NodeID, _ *command.Command, args [][]byte, w *resp.Writer) {
	if len(args)%2 != 1 {
		w.Error("ERR a channel without a message")
		return
	}
	heard := 0
	origin := from.String()
	for i := 1; i < len(args); i += 2 {
		if c.n.front != nil {
			heard += c.n.front.PublishRelayed(origin, args[i], args[i+1])
		}
	}
	w.Int(int64(heard))
}

// shardLoop ends the subscriptions to shard channels whose slot has left this
// node. It ends with the node.
func (c *messageRelay) shardLoop() {
	for {
		changed := c.n.barrier.Changed() // before the look, so that no change is missed
		c.n.front.LeaveShards(func(channel string) bool {
			slot := ring.SlotString(channel)
			return !c.n.eng.Serving(slot) && c.n.pub.Load().routes.OwnedElsewhere(slot)
		})
		select {
		case <-changed:
		case <-c.n.ctx.Done():
			return
		}
	}
}
