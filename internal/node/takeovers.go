package node

import (
	"maps"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// What a crash has cost in spite of replicas is the difference of two counts: the keys of the node's
// last row of history, and those that the next owners found in its slots. This file makes the second
// count, and adds to the first the keys that were still on their way to the node. Those that were
// on their way from it are in neither count, so their taker reports them.

// losses reports the entries that were dropped, or lost in a crash. Each map has at most one element per slot.
type losses struct {
	n     *Node
	drops drops

	mu         sync.Mutex
	expected   map[uint16]handoff.Census // of the slots that import
	counted    map[uint16]uint64         // by slot: the last process that it was inherited from
	unreported map[uint64]*inheritance   // by that process
}

// Register implements service.Service.
func (l *losses) Register(r *service.Registry) {
	r.Hook(service.Hooks{Tick: func() {
		l.reportDrops(false)
		l.reportTakeovers()
		l.reportCutImports()
	}})
}

// inheritance is what this node has found in the slots of a process that vanished.
type inheritance struct {
	from        topology.Member
	keys, slots int64
}

// noteCensus runs under the barrier's lock.
func (l *losses) noteCensus(c handoff.Census) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if c.Source != (handoff.Peer{}) {
		if l.expected == nil {
			l.expected = map[uint16]handoff.Census{}
		}
		l.expected[c.Slot] = c
	}

	// A slot is merged again if the members change before it is served.
	if l.n.o.Replicas == 0 || c.Vanished == 0 || l.counted[c.Slot] == c.Vanished {
		return
	}
	if l.counted == nil {
		l.counted = map[uint16]uint64{}
		l.unreported = map[uint64]*inheritance{}
	}
	l.counted[c.Slot] = c.Vanished

	sum := l.unreported[c.Vanished]
	if sum == nil {
		sum = &inheritance{from: l.n.pub.Load().formerMember(c.Vanished)}
		l.unreported[c.Vanished] = sum
	}
	sum.keys += c.Entries
	sum.slots++
	if l.n.o.Unsharded() { // the other slots come along, without a census
		sum.slots = ring.Slots
	}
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
func (l *losses) reportTakeovers() {
	l.mu.Lock()
	sums := maps.Clone(l.unreported)
	clear(l.unreported)
	l.mu.Unlock()

	for _, sum := range sums {
		if sum.from == (topology.Member{}) { // a node that has restarted never saw its own last process
			sum.from = l.n.self.get()
		}

		l.n.log.Info("took slots over from a process that is gone", "peer", sum.from.Addr(), "slots", sum.slots, "keys", sum.keys)
		l.n.control.RecordOf(&sum.from, event.New(event.Inherited, sum.keys, sum.slots))
	}
}

// reportCutImports writes a log line and an event for the keys that a crashed node had yet to give.
func (l *losses) reportCutImports() {
	for source, keys := range l.endedImports() {
		// An import from a living node ends short too, if keys are deleted meanwhile.
		members := l.n.knownMembers()
		i := slices.IndexFunc(members, func(p membership.Peer) bool {
			return p.ID == source.ID && (p.Health == membership.Dead || p.Boot != source.Boot)
		})
		if i < 0 || keys == 0 || l.n.control.SaidGoodbye(&topology.Member{ID: source.ID, Boot: source.Boot}) {
			continue
		}

		const text = "their node failed before it had handed them over"
		l.n.log.Warn("lost entries: "+text, "peer", members[i].Addr(), "keys", keys)
		l.n.control.RecordOf(&members[i].Member, event.New(event.Dropped, keys, controlapi.LossCrash, text))
	}
}

// endedImports forgets the imports that are over, and returns by source how many keys did not arrive.
func (l *losses) endedImports() map[handoff.Peer]int64 {
	l.mu.Lock()
	defer l.mu.Unlock()

	if len(l.expected) == 0 {
		l.expected = nil // an empty map keeps its memory
		return nil
	}

	short := map[handoff.Peer]int64{}
	for slot, c := range l.expected {
		if l.n.transfer.Window(slot) == nil {
			short[c.Source] += l.stillLacks(c)
			delete(l.expected, slot)
		}
	}

	return short
}

// awaitedKeys returns how many keys of the served slots are still at their previous owners. Without
// replicas it is 0: those owners report the keys as dropped if this node crashes.
func (l *losses) awaitedKeys() (keys int64) {
	if l.n.o.Replicas == 0 {
		return 0
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	for slot, c := range l.expected {
		if l.n.transfer.Window(slot) != nil {
			keys += l.stillLacks(c)
		}
	}

	return keys
}

// stillLacks returns how many keys a served slot is short of its census.
func (l *losses) stillLacks(c handoff.Census) int64 {
	if !l.n.eng.Serving(c.Slot) {
		return 0
	}

	return max(0, c.Entries-l.n.transfer.Keys(c.Slot))
}
