// Package memnet owns the network inside a test's process: connections and gossip packets between
// named nodes, and the faults that can befall them. Whoever waits for it counts as blocked to
// testing/synctest, so minutes of a partition take no real time.
//
// It never imports a node, so the tests of any package can use it. It is safe for concurrent use.
package memnet

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// DefaultLatency is how long bytes take on a new Network.
	DefaultLatency = 200 * time.Microsecond
	// retransmission is how long TCP takes at least to repeat a lost segment.
	retransmission = 200 * time.Millisecond
)

// Network is a network inside the process. Every node has a name; pairs of nodes
// can be blocked (bytes wait, as in a black hole) or cut (connections reset).
type Network struct {
	// Buffered makes writes return without waiting for the reader, as with a socket that has room.
	// Set it before the first dial.
	Buffered bool

	mu        sync.Mutex
	listeners map[string]*listener   // by address
	ports     map[string]*GossipPort // by address, the latest
	dials     map[string]int         // by address
	holes     map[string]bool        // see Blackhole
	paused    map[string]bool        // by name
	conns     map[*conn]struct{}
	blocked   map[[2]string]bool
	oneWay    map[[2]string]bool // from, to: packets that cross although the pair is blocked
	changed   chan struct{}      // closed and replaced when blocked or paused changes

	latency atomic.Int64 // a time.Duration
	delays  sync.Map     // time.Duration by [2]string{from, to}
	rate    atomic.Int64 // bytes per second of each connection and direction; 0: no limit

	loss atomic.Int32 // percent of the packets

	silenced sync.Map // names that reach nobody
	losses   sync.Map // by [2]string{from, to}: a new pointer for each LoseDials

	distances sync.Map // time.Duration by pair
	carried   atomic.Int64

	packets, packetBytes, streamBytes atomic.Int64 // sent
}

// New makes an empty network.
func New() *Network {
	n := &Network{listeners: map[string]*listener{}, ports: map[string]*GossipPort{}, conns: map[*conn]struct{}{},
		dials: map[string]int{}, holes: map[string]bool{}, paused: map[string]bool{},
		blocked: map[[2]string]bool{}, oneWay: map[[2]string]bool{}, changed: make(chan struct{})}
	n.Latency(DefaultLatency)
	return n
}

// Latency sets how long packets and writes take.
func (n *Network) Latency(d time.Duration) { n.latency.Store(int64(d)) }

// Traffic counts what was sent so far, whether it arrived or not.
func (n *Network) Traffic() (packets, packetBytes, streamBytes int64) {
	return n.packets.Load(), n.packetBytes.Load(), n.streamBytes.Load()
}

func pair(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

// Block makes bytes between two nodes wait, or lets them go on.
func (n *Network) Block(a, b string, on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked[pair(a, b)] = on
	delete(n.oneWay, [2]string{a, b})
	delete(n.oneWay, [2]string{b, a})
	n.notify()
}

// Pause makes all that a node sends, and all that is sent to it, wait, as if its process were
// stopped; or lets it go on. Unlike Block it loses no packets.
func (n *Network) Pause(name string, on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.paused[name] = on
	n.notify()
}

// notify wakes whoever waits at a gate. It runs under mu.
func (n *Network) notify() {
	close(n.changed)
	n.changed = make(chan struct{})
}

// BlockOneWay loses what one node sends to another, until Block ends it. Connections
// need both directions, so only the other's packets still arrive.
func (n *Network) BlockOneWay(from, to string) {
	n.Block(from, to, true)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.oneWay[[2]string{to, from}] = true
}

// Lose makes so many percent of all packets disappear, and as many writes to a
// connection take the time of a retransmission.
func (n *Network) Lose(percent int) { n.loss.Store(int32(percent)) }

func (n *Network) unlucky() bool {
	percent := n.loss.Load()
	return percent > 0 && rand.Int32N(100) < percent
}

// crosses tells whether a packet can get from one node to another now.
func (n *Network) crosses(from, to string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.blocked[pair(from, to)] || n.oneWay[[2]string{from, to}]
}

// Delay makes each write from one node to another take d longer.
func (n *Network) Delay(from, to string, d time.Duration) { n.delays.Store([2]string{from, to}, d) }

// Rate sets how many bytes per second each direction of a connection carries; 0: as
// many as there are.
func (n *Network) Rate(bytes int) { n.rate.Store(int64(bytes)) }

// carrying is how long a number of bytes is on its way.
func (n *Network) carrying(bytes int) time.Duration {
	d := time.Duration(n.latency.Load())
	if rate := n.rate.Load(); rate > 0 {
		d += time.Duration(int64(bytes) * int64(time.Second) / rate)
	}
	return d
}

// Cut resets the connections between two nodes; new ones may be opened.
func (n *Network) Cut(a, b string) {
	n.closeWhere(func(c *conn) bool { return pair(c.from, c.to) == pair(a, b) })
}

// Drop lets the connections between two nodes go silent for good: what is written to
// them is lost, and nobody is told. New ones may be opened.
func (n *Network) Drop(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if pair(c.from, c.to) == pair(a, b) {
			c.lost.Store(true)
		}
	}
}

// Kill resets every connection of a node and refuses new ones.
func (n *Network) Kill(name string) {
	n.mu.Lock()
	var mine []*listener
	for _, l := range n.listeners {
		if l.name == name {
			mine = append(mine, l)
		}
	}
	n.mu.Unlock()
	for _, l := range mine {
		l.shut()
	}
	n.closeWhere(func(c *conn) bool { return c.from == name || c.to == name })
}

// Silence refuses the connections that a node opens, or ends that. A process that was
// killed says nothing, whatever its Close attempts.
func (n *Network) Silence(name string, on bool) {
	if on {
		n.silenced.Store(name, true)
	} else {
		n.silenced.Delete(name)
	}
}

func (n *Network) closeWhere(match func(*conn) bool) {
	n.mu.Lock()
	var hit []*conn
	for c := range n.conns {
		if match(c) {
			hit = append(hit, c)
		}
	}
	n.mu.Unlock()
	for _, c := range hit {
		c.shut()
	}
}

// gate returns nil while bytes may pass, else a channel that closes when that
// may have changed.
func (n *Network) gate(a, b string) <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.blocked[pair(a, b)] || n.paused[a] || n.paused[b] {
		return n.changed
	}
	return nil
}

// pauseGate is gate for packets, which wait only for a paused node.
func (n *Network) pauseGate(a, b string) <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.paused[a] || n.paused[b] {
		return n.changed
	}
	return nil
}

// Reach waits until bytes may pass between two nodes, as a dial does, or until ctx ends.
func (n *Network) Reach(ctx context.Context, from, to string) error {
	for gate := n.gate(from, to); gate != nil; gate = n.gate(from, to) {
		select {
		case <-gate:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
