package topology

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// MaxReplicas is the greatest number of successors of a slot.
const MaxReplicas = 2

// Successors appends to dst the indexes of up to n members that keep replicas of a slot.
// The first is Successor. The second is in another zone than the owner and the first,
// where possible; a hash of the slot breaks ties, which spreads these replicas over all
// members.
func (v *View) Successors(dst []int, slot uint16, n int) []int {
	first := v.Successor(slot)
	if n < 1 || first < 0 {
		return dst
	}
	dst = append(dst, first)
	if n < 2 {
		return dst
	}
	owner := v.Owner(slot)
	zones := [2]string{v.members[owner].Zone, v.members[first].Zone}
	best, apart, hash := -1, -1, uint64(0)
	var key [len(NodeID{}) + 2]byte
	if !v.Unsharded() { // there all slots have the same holders, so that clients get one range
		key[0], key[1] = byte(slot>>8), byte(slot)
	}
	for i := range v.members {
		if m := &v.members[i]; i == owner || i == first || m.State != Active || m.Weight == 0 {
			continue
		}
		far := 0
		for _, z := range zones {
			if z != v.members[i].Zone {
				far++
			}
		}
		copy(key[2:], v.members[i].ID[:])
		if h := xxh3.Hash(key[:]); far > apart || far == apart && h > hash {
			best, apart, hash = i, far, h
		}
	}
	if best >= 0 {
		dst = append(dst, best)
	}
	return dst
}

// singleOwners is for how many owners the successors are computed one by one. A node needs those of few.
// Whoever wants more is likely to want all, and those are cheaper together.
const singleOwners = 8

// successorTable is filled owner by owner.
type successorTable struct {
	known []atomic.Bool // by member: next has its slots, which are never written again

	mu     sync.Mutex
	next   *ring.Table // member indexes
	single int         // owners that were computed one by one
}

// Successor returns the index of the member that owns the slot when its
// present owner is gone, or -1. The first call for each owner costs a placement.
func (v *View) Successor(slot uint16) int {
	owner := v.Owner(slot)
	if owner < 0 {
		return -1
	}
	if !v.successors.known[owner].Load() {
		v.PrepareSuccessors(owner)
	}
	if next := v.successors.next[slot]; next != ring.NoOwner {
		return int(next)
	}

	return -1
}

// PrepareSuccessors makes Successor quick for the slots of a member.
func (v *View) PrepareSuccessors(owner int) {
	t := &v.successors
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.known[owner].Load() || v.counts[owner] == 0 {
		return
	}
	if t.next == nil {
		t.next = new(ring.Table)
	}

	var found ring.Table
	all := t.single == singleOwners
	t.single++
	if all {
		v.computeSuccessors(&found)
	} else if v.assign(new(v.newRoster(owner)), &found) != nil {
		found.Clear()
	}

	fresh := func(member int) bool { return member == owner || (all && !t.known[member].Load()) }
	for _, r := range v.ranges {
		if fresh(r.Owner) {
			copy(t.next[r.First:r.Last+1], found[r.First:])
		}
	}
	for member := range t.known {
		if fresh(member) {
			t.known[member].Store(true)
		}
	}
}

// computeSuccessors asks for each slot who owns it without its owner.
func (v *View) computeSuccessors(next *ring.Table) {
	next.Clear()
	r := v.newRoster(-1)
	for k := range r.sets() {
		l, err := v.lay(&r, k)
		if err != nil {
			return // NewView has had the same placement and refused it
		}
		after := ring.Successors(v.place, l.nodes, &l.table)
		v.pinnedSuccessors(l, after)
		for s, c := range after {
			if c != ring.NoOwner && r.sees(s, k) {
				next[s] = l.member[c]
			}
		}
	}
	if !slices.ContainsFunc(v.members, func(m Member) bool { return m.Presence() > 0 && m.Presence() < 1 || m.Weighing() }) {
		return
	}
	// The loss of an owner can alter which changing members are placed in steps (see
	// newRoster). Its successors then come from a whole new placement.
	var without ring.Table
	for i := range v.members {
		if v.counts[i] == 0 {
			continue
		}
		rest := v.newRoster(i)
		if rest.sameBut(&r, i) {
			continue
		}
		if v.assign(&rest, &without) != nil {
			return
		}
		for s, o := range v.owners {
			if int(o) == i {
				next[s] = without[s]
			}
		}
	}
}

// pinnedSuccessors corrects the successors of a layout: the second choice of a pin owns
// the slot when the first is gone, and not the owner that the placement gives.
func (v *View) pinnedSuccessors(l *layout, after *ring.Table) {
	if (len(v.pins) == 0) || v.Unsharded() {
		return
	}
	index := make(map[string]uint16, len(l.nodes))
	for i := range l.nodes {
		index[l.nodes[i].ID] = uint16(i)
	}
	for _, p := range v.pins { // of each slot the owner's is the last that is there
		if i, there := index[p.Node]; there && i != l.table[p.Slot] {
			after[p.Slot] = i
		}
	}
}

// sameBut reports whether two rosters treat all members but i alike.
func (r *roster) sameBut(other *roster, i int) bool {
	return slices.Equal(r.kinds[:i], other.kinds[:i]) && slices.Equal(r.kinds[i+1:], other.kinds[i+1:])
}

// HeldRange is a run of slots with the same holders, given as member indexes: the owner,
// then the replicas.
type HeldRange struct {
	ring.Range
	Members []int
}

// Holders splits ranges by who keeps their copies.
func (v *View) Holders(ranges []OwnedRange, replicas int) (runs []HeldRange) {
	for _, r := range ranges {
		for slot := r.First; slot <= r.Last; slot++ {
			members := v.Successors([]int{r.Owner}, slot, replicas)
			if n := len(runs) - 1; n < 0 || !slices.Equal(runs[n].Members, members) || !runs[n].Extend(slot) {
				runs = append(runs, HeldRange{ring.Single(slot), members})
			}
		}
	}
	return runs
}

// FrameByOwners orders runs so that the first and the last mention of each owner is
// as an owner. Clients such as redis-py keep one role for an address, the first or
// the last that they read, and leave "replicas" out of FLUSHALL and SCAN. The price
// is two slots of each owner that are listed without their copies.
func FrameByOwners(runs []HeldRange) []HeldRange {
	var ends [2][]HeldRange
	var middle []HeldRange
	taken := map[int]int{}
	for _, r := range runs {
		for owner := r.Members[0]; taken[owner] < len(ends) && r.First <= r.Last; r.First++ {
			end := &ends[taken[owner]]
			*end = append(*end, HeldRange{ring.Single(r.First), r.Members[:1]})
			taken[owner]++
		}
		if r.First <= r.Last {
			middle = append(middle, r)
		}
	}
	return slices.Concat(ends[0], middle, ends[1])
}
