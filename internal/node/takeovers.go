package node

import (
	"maps"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// What a crash has cost in spite of replicas is the difference of two counts: the keys of the node's
// last row of history, and those that the next owners found in its slots. This file makes the second
// count, and adds to the first the keys that were still on their way to the node. Those that were
// on their way from it are in neither count, so their taker reports them.

// takeovers has at most one element per slot in each map.
type takeovers struct {
	mu         sync.Mutex
	expected   map[uint16]handoff.Census // of the slots that import
	counted    map[uint16]uint64         // by slot: the last process that it was inherited from
	unreported map[uint64]*inheritance   // by that process
}

// inheritance is what this node has found in the slots of a process that vanished.
type inheritance struct {
	from        topology.Member
	keys, slots int64
}

// noteCensus runs under the barrier's lock.
func (n *Node) noteCensus(c handoff.Census) {
	t := &n.takeovers
	t.mu.Lock()
	defer t.mu.Unlock()

	if c.Source != (handoff.Peer{}) {
		if t.expected == nil {
			t.expected = map[uint16]handoff.Census{}
		}
		t.expected[c.Slot] = c
	}

	// A slot is merged again if the members change before it is served.
	if n.o.Replicas == 0 || c.Vanished == 0 || t.counted[c.Slot] == c.Vanished {
		return
	}
	if t.counted == nil {
		t.counted = map[uint16]uint64{}
		t.unreported = map[uint64]*inheritance{}
	}
	t.counted[c.Slot] = c.Vanished

	sum := t.unreported[c.Vanished]
	if sum == nil {
		sum = &inheritance{from: n.pub.Load().formerMember(c.Vanished)}
		t.unreported[c.Vanished] = sum
	}
	sum.keys += c.Entries
	sum.slots++
}

// formerMember returns the member that a process was, or the zero Member.
func (p *published) formerMember(process uint64) topology.Member {
	var known []topology.Member
	for _, peer := range p.snap.Members {
		known = append(known, peer.Member)
	}
	for _, v := range p.previous {
		known = append(known, v.Members()...)
	}

	for _, m := range known {
		if (handoff.Peer{ID: m.ID, Boot: m.Boot}).Process() == process {
			return m
		}
	}

	return topology.Member{}
}

// reportTakeovers writes a log line and an event for what was inherited since the last call.
func (n *Node) reportTakeovers() {
	t := &n.takeovers
	t.mu.Lock()
	sums := maps.Clone(t.unreported)
	clear(t.unreported)
	t.mu.Unlock()

	for _, sum := range sums {
		if sum.from == (topology.Member{}) { // a node that has restarted never saw its own last process
			sum.from = n.self.get()
		}

		n.log.Info("took slots over from a process that is gone", "peer", sum.from.Addr(), "slots", sum.slots, "keys", sum.keys)
		n.control.RecordOf(&sum.from, event.New(event.Inherited, sum.keys, sum.slots))
	}
}

// reportCutImports writes a log line and an event for the keys that a crashed node had yet to give.
func (n *Node) reportCutImports() {
	for source, keys := range n.endedImports() {
		// An import from a living node ends short too, if keys are deleted meanwhile.
		members := n.knownMembers()
		i := slices.IndexFunc(members, func(p membership.Peer) bool {
			return p.ID == source.ID && (p.Health == membership.Dead || p.Boot != source.Boot)
		})
		if i < 0 || keys == 0 || n.control.SaidGoodbye(&topology.Member{ID: source.ID, Boot: source.Boot}) {
			continue
		}

		const text = "their node failed before it had handed them over"
		n.log.Warn("lost entries: "+text, "peer", members[i].Addr(), "keys", keys)
		n.control.RecordOf(&members[i].Member, event.New(event.Dropped, keys, controlapi.LossCrash, text))
	}
}

// endedImports forgets the imports that are over, and returns by source how many keys did not arrive.
func (n *Node) endedImports() map[handoff.Peer]int64 {
	t := &n.takeovers
	t.mu.Lock()
	defer t.mu.Unlock()

	if len(t.expected) == 0 {
		t.expected = nil // an empty map keeps its memory
		return nil
	}

	short := map[handoff.Peer]int64{}
	for slot, c := range t.expected {
		if n.transfer.Window(slot) == nil {
			short[c.Source] += n.stillLacks(c)
			delete(t.expected, slot)
		}
	}

	return short
}

// awaitedKeys returns how many keys of the served slots are still at their previous owners. Without
// replicas it is 0: those owners report the keys as dropped if this node crashes.
func (n *Node) awaitedKeys() (keys int64) {
	if n.o.Replicas == 0 {
		return 0
	}

	t := &n.takeovers
	t.mu.Lock()
	defer t.mu.Unlock()

	for slot, c := range t.expected {
		if n.transfer.Window(slot) != nil {
			keys += n.stillLacks(c)
		}
	}

	return keys
}

// stillLacks returns how many keys a served slot is short of its census.
func (n *Node) stillLacks(c handoff.Census) int64 {
	if !n.eng.Serving(c.Slot) {
		return 0
	}

	return max(0, c.Entries-n.transfer.Keys(c.Slot))
}
