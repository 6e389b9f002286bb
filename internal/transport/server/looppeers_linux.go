package server

import (
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// epoll reports ready connections in turn, a batch at a time. Behind thousands of clients, each probe,
// handover and batch of replicas would wait for a whole round. So a loop that is behind looks at the
// connections of other nodes out of turn.

// peerLookEvery bounds the cost of that: a look takes longer the more peers there are.
const peerLookEvery = 5 * time.Millisecond

// peerConns are the connections of a loop that come from other nodes.
type peerConns struct {
	conns  []*loopConn
	polls  []unix.PollFd // by the same position
	looked time.Time
}

func (p *peerConns) add(c *loopConn) {
	c.inPeers = true
	p.conns = append(p.conns, c)
	p.polls = append(p.polls, unix.PollFd{Fd: c.fd, Events: unix.POLLIN})
}

func (p *peerConns) remove(c *loopConn) {
	i := slices.Index(p.conns, c)
	c.inPeers = false
	p.conns = slices.Delete(p.conns, i, i+1)
	p.polls = slices.Delete(p.polls, i, i+1)
}

// readyPeers adds the peers to l.ready that have sent something, and found no room among the events.
func (l *loop) readyPeers(events []unix.EpollEvent) {
	p := &l.peers
	if len(events) < maxBatch || len(p.conns) == 0 || l.now.Sub(p.looked) < peerLookEvery {
		return
	}
	if _, err := unix.Poll(p.polls, 0); err != nil {
		return // interrupted; the next iteration looks again
	}
	p.looked = l.now

	for i, c := range p.conns {
		streamed := c.stream.state != polled || c.stream.first != 0 // the ring reports these at once
		if p.polls[i].Revents == 0 || streamed || !c.readable() {
			continue
		}
		if !slices.ContainsFunc(events, func(e unix.EpollEvent) bool { return e.Fd == c.token }) {
			l.ready = append(l.ready, c)
		}
	}
}
