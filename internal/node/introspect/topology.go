package introspect

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/absence"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/stats"
)

// Topology is a View as Redis's clients see it. It is immutable; each reply is encoded
// at first use and then shared.
type Topology struct {
	view     *topology.View
	snap     membership.Snapshot
	absent   absence.List
	listed   []topology.Member // those of absent that CLUSTER NODES shows, the oldest first
	self     topology.NodeID
	boot     uint64
	replicas int                  // copies of each slot
	stats    func() stats.Cluster // count, computed once
	replies  [numReplies]encoded
}

// encoded is a reply that all clients get.
type encoded struct {
	once sync.Once
	done atomic.Bool
	text []byte
}

// encoded returns the place of a reply.
func (t *Topology) encoded(kind, proto int) *encoded {
	if proto == 3 {
		kind += replyKinds
	}
	return &t.replies[kind]
}

// NewTopology describes a View from the standpoint of one process.
func NewTopology(v *topology.View, snap membership.Snapshot, self topology.NodeID, boot uint64, replicas int) *Topology {
	t := &Topology{view: v, snap: snap, self: self, boot: boot, replicas: replicas}
	t.stats = sync.OnceValue(t.count)
	return t
}

// ClientAddr is the address as Redis writes it: no brackets around IPv6, so
// that MOVED equals host and port of CLUSTER SLOTS byte for byte.
func ClientAddr(m *topology.Member) string {
	return m.Host + ":" + strconv.Itoa(int(m.Port))
}

// The CLUSTER replies that are encoded once for each View and protocol.
const (
	replySlots = iota
	replyShards
	replyNodes
	replyCopies // CLUSTER SLOTS for clients that take copies
	replyFramed // the same for those that may keep one role for an address
	replyKinds

	numReplies = 2 * replyKinds // RESP2, then RESP3
)

// reply returns one of the encoded replies; the bytes are shared.
func (t *Topology) reply(kind, proto int) []byte {
	r := t.encoded(kind, proto)
	r.once.Do(func() {
		w := resp.Writer{Proto: proto}
		switch kind {
		case replySlots:
			t.writeSlots(&w)
		case replyShards:
			t.writeShards(&w)
		case replyNodes:
			w.Verbatim("txt", t.nodesText())
		case replyCopies, replyFramed:
			t.writeCopies(&w, kind == replyFramed)
		}
		r.text = w.Buf
		r.done.Store(true)
	})
	return r.text
}

// ranges are the slots with their owners as clients see them: without holes.
// While no member owns slots yet (the first one is starting), this node stands
// for all of them: requests wait here until somebody serves.
func (t *Topology) ranges() []topology.OwnedRange {
	if r := t.view.Ranges(); len(r) > 0 {
		return r
	}
	self, _ := t.view.Index(t.self)
	return []topology.OwnedRange{{Range: ring.Range{Last: ring.Slots - 1}, Owner: self}}
}

// writeSlots writes CLUSTER SLOTS: [first, last, [host, port, id, metadata]].
func (t *Topology) writeSlots(w *resp.Writer) {
	const rangeBytes = 100 // with an IPv4 address

	ranges := t.ranges()
	w.Buf = slices.Grow(w.Buf, len(ranges)*rangeBytes)
	w.Array(len(ranges))
	for _, r := range ranges {
		w.Array(3)
		w.Int(int64(r.First))
		w.Int(int64(r.Last))
		writeSlotNode(w, t.view.Member(r.Owner))
	}
}

func writeSlotNode(w *resp.Writer, m *topology.Member) {
	w.Array(4)
	w.BulkString(m.Host)
	w.Int(int64(m.Port))
	w.BulkString(m.ID.String())
	w.Array(0)
}

// writeCopies is writeSlots with the nodes that keep copies behind the owners.
func (t *Topology) writeCopies(w *resp.Writer, framed bool) {
	runs := t.view.Holders(t.ranges(), t.replicas)
	if framed {
		runs = topology.FrameByOwners(runs)
	}
	w.Array(len(runs))
	for _, r := range runs {
		w.Array(2 + len(r.Members))
		w.Int(int64(r.First))
		w.Int(int64(r.Last))
		for _, i := range r.Members {
			writeSlotNode(w, t.view.Member(i))
		}
	}
}

// owned groups the ranges by member index.
func (t *Topology) owned() [][]topology.OwnedRange {
	by := make([][]topology.OwnedRange, t.view.Len())
	for _, r := range t.ranges() {
		by[r.Owner] = append(by[r.Owner], r)
	}
	return by
}

// writeShards writes CLUSTER SHARDS: one shard for each owner.
func (t *Topology) writeShards(w *resp.Writer) {
	shards := slices.DeleteFunc(t.owned(), func(rs []topology.OwnedRange) bool { return len(rs) == 0 })
	w.Array(len(shards))
	for _, rs := range shards {
		w.Map(2)
		w.BulkString("slots")
		w.Array(2 * len(rs))
		for _, r := range rs {
			w.Int(int64(r.First))
			w.Int(int64(r.Last))
		}
		w.BulkString("nodes")
		replicas := t.shardReplicas(rs[0].First)
		w.Array(1 + len(replicas))
		writeShardNode(w, t.view.Member(rs[0].Owner), "master")
		for _, i := range replicas {
			writeShardNode(w, t.view.Member(i), "replica")
		}
	}
}

// shardReplicas returns the members that CLUSTER SHARDS lists behind the owner of a slot.
// In an unsharded cluster, a client that knew only the owner could ask nobody once that has died.
// In a sharded one, an owner's slots have different replicas, and a shard cannot say so.
func (t *Topology) shardReplicas(slot uint16) []int {
	if !t.view.Unsharded() {
		return nil
	}

	return t.view.Successors(nil, slot, t.replicas)
}

func writeShardNode(w *resp.Writer, m *topology.Member, role string) {
	pairs := []any{"id", m.ID.String(), "port", int(m.Port), "ip", m.Host, "endpoint", m.Host}
	if net.ParseIP(m.Host) == nil {
		pairs = append(pairs, "hostname", m.Host)
	}
	writeMap(w, append(pairs, "role", role, "replication-offset", 0, "health", "online")...)
}

// nodesText is CLUSTER NODES: a line for each member that clients may know,
// those that may return included, each line ended.
func (t *Topology) nodesText() string {
	var b strings.Builder
	by := t.owned()
	for i := range t.view.Len() {
		m := t.view.Member(i)
		self := m.ID == t.self && m.Boot == t.boot
		if m.State == topology.Joining && !self {
			continue
		}
		flags := "master"
		switch {
		case self:
			flags = "myself,master"
		case t.suspects(m.ID):
			flags = "master,fail?"
		}
		nodeLine(&b, m, flags, "connected", by[i])
	}
	for _, m := range t.failed() {
		nodeLine(&b, &m, "master,fail", "disconnected", nil)
	}
	return b.String()
}

func nodeLine(b *strings.Builder, m *topology.Member, flags, linked string, owned []topology.OwnedRange) {
	bus := "0"
	if _, port, err := net.SplitHostPort(m.Gossip); err == nil {
		bus = port
	}
	fmt.Fprintf(b, "%s %s@%s", m.ID, ClientAddr(m), bus)
	if net.ParseIP(m.Host) == nil {
		b.WriteString("," + m.Host)
	}
	fmt.Fprintf(b, " %s - 0 0 %d %s", flags, m.Sequence, linked)
	for _, r := range owned {
		b.WriteByte(' ')
		b.WriteString(strconv.Itoa(int(r.First)))
		if r.First != r.Last {
			b.WriteByte('-')
			b.WriteString(strconv.Itoa(int(r.Last)))
		}
	}
	b.WriteByte('\n')
}

func (t *Topology) suspects(id topology.NodeID) bool {
	return slices.ContainsFunc(t.snap.Members, func(p membership.Peer) bool { return p.ID == id && p.Health == membership.Suspect })
}

// count returns the figures that follow from the View.
func (t *Topology) count() stats.Cluster {
	c := stats.Cluster{View: fmt.Sprintf("%016x", t.view.Hash()), Epoch: uint64(t.view.Epoch()), Members: t.view.Len()}
	for i, m := range t.view.Members() {
		if t.view.OwnedBy(i) > 0 {
			c.Owners++
		}
		if t.suspects(m.ID) {
			c.SuspectSlots += t.view.OwnedBy(i)
		}
		if m.ID == t.self {
			c.OwnEpoch = m.Sequence
		}
	}
	return c
}
