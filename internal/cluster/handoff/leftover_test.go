package handoff

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// fullSlots is an engine in which new entries displace others.
type fullSlots struct {
	*copySlots
	evicts bool
}

func (s fullSlots) Full() bool   { return true }
func (s fullSlots) Evicts() bool { return s.evicts }

// leftOverNode is a full node 0 that has lent slot 0 to node 1, and is now sent its copies.
type leftOverNode struct {
	*Barrier
	store fullSlots
	clock time.Time
	owner Peer
}

func newLeftOverNode(t *testing.T, safe, evicts bool) *leftOverNode {
	t.Helper()
	n := &leftOverNode{store: fullSlots{newCopySlots(1), evicts}, clock: time.Unix(1, 0), owner: Peer{nodeID(1), 1}}
	n.Barrier = NewBarrier(Peer{nodeID(0), 1}, n.store, 1, func() time.Time { return n.clock })
	n.Adopt(targets([]int{0, 1}, []int{1}))
	n.store.content[0] = 7
	n.enter(0, Parked)
	n.enter(0, Exported)
	n.endLoan(&exportedSlot{Part: reconcile.Part{Branch: reconcile.Branch{Entries: 7}}, since: n.clock}, safe)
	if why := n.AcceptCopies(n.owner, 0, false); why != "" {
		t.Fatal(why)
	}
	return n
}

func TestCopiesDisplacedEntriesThatNobodyElseHad(t *testing.T) {
	for _, tc := range []struct {
		name                string
		safe, evicts, stays bool
	}{
		{"the owner had no room", false, true, true},
		{"the owner has them all", true, true, false},
		{"they would keep writes out", false, false, false},
	} {
		n := newLeftOverNode(t, tc.safe, tc.evicts)
		_, copied := n.copies.Of(0)
		if stays := n.store.content[0] == 7; stays != tc.stays || copied == stays || n.copies.CrowdedOut(0) != stays {
			t.Errorf("%s: the entries stay: %v, the slot has copies: %v", tc.name, stays, copied)
		}
		if held := n.copies.Held(n.owner); !held.Has(0) {
			t.Errorf("%s: the owner would send the slot again and again", tc.name)
		}
	}
}

func TestLeftOverEntriesKeptSessionsWithoutAReplica(t *testing.T) {
	n := newLeftOverNode(t, false, true)
	n.EndCopies(n.owner, 0)

	n.o = RunnerOptions{HasClasses: func() bool { return true }}
	n.AcceptCopies(n.owner, 0, false)
	if of, copied := n.copies.Of(0); !copied || of != n.owner || n.store.content[0] != 0 {
		t.Errorf("the slot has copies: %v, and %d entries that were left over", copied, n.store.content[0])
	}
}

func TestLeftOverEntriesOutliveTheirOwnersStream(t *testing.T) {
	n := newLeftOverNode(t, false, true)
	n.EndCopies(n.owner, 0)
	if held := n.copies.Held(n.owner); held.Has(0) || n.store.content[0] != 7 {
		t.Errorf("the stream goes on: %v, entries: %d", held.Has(0), n.store.content[0])
	}
}

func TestCopiesBeginAnewWhenLeftOverEntriesExpire(t *testing.T) {
	n := newLeftOverNode(t, false, true)
	n.clock = n.clock.Add(KeepFor)
	n.Tick()
	if held := n.copies.Held(n.owner); held.Has(0) || n.store.content[0] != 0 {
		t.Fatalf("the owner is not asked for copies: %v, entries: %d", held.Has(0), n.store.content[0])
	}
	n.AcceptCopies(n.owner, 0, false)
	if of, ok := n.copies.Of(0); !ok || of != n.owner {
		t.Error("the copies are still crowded out")
	}
}

func TestLeftOverEntriesDoNotPassForCopiesInATakeover(t *testing.T) {
	n := newLeftOverNode(t, false, true)
	n.Adopt(targets([]int{0}, []int{0}))
	if !n.store.on[0] || n.store.content[0] != 0 || n.copies.CrowdedOut(0) {
		t.Errorf("served: %v, entries: %d, crowded out: %v", n.store.on[0], n.store.content[0], n.copies.CrowdedOut(0))
	}
}

// If a taker fails before the next holder has its copies, only the giver is left.
func TestFullNodeKeepsAReserve(t *testing.T) {
	for _, state := range []topology.State{topology.Active, topology.Draining} {
		view, err := topology.NewView(topology.Params{}, nil, []topology.Member{
			{ID: nodeID(0), Boot: 1, Host: "a", Port: 7001, Weight: 1, State: state},
			{ID: nodeID(1), Boot: 1, Host: "b", Port: 7001, Weight: 1, State: topology.Active},
		}, nil)
		if err != nil {
			t.Fatal(err)
		}

		b := NewBarrier(Peer{nodeID(0), 1}, fullSlots{newCopySlots(1), true}, 1, time.Now)
		b.o = RunnerOptions{Steady: func(Peer) bool { return true }, HoldsCopies: func(Peer, uint16) bool { return false }}
		b.cur = TargetsOf(view)
		b.parked[0] = parkedSlot{live: true}

		if !b.reserves(0, new(askOf(5))) {
			t.Errorf("%v: it keeps no reserve", state)
		}
	}
}

// A loan would not outlive a failure of its taker, and the slots of a removal do not come back.
func TestFullNodeLendsOnlyForAMemberThatMayReturn(t *testing.T) {
	view, err := topology.NewView(topology.Params{}, nil, []topology.Member{
		{ID: nodeID(0), Boot: 1, Host: "a", Port: 7001, Weight: 1, State: topology.Active},
		{ID: nodeID(1), Boot: 1, Host: "b", Port: 7001, Weight: 1, State: topology.Active},
		{ID: nodeID(2), Boot: 1, Host: "c", Port: 7001, Weight: 1, State: topology.Draining},
	}, nil)
	if err != nil {
		t.Fatal(err)
	}

	for _, removed := range []bool{false, true} {
		store := fullSlots{newCopySlots(1), true}
		b := NewBarrier(Peer{nodeID(0), 1}, store, 1, time.Now)
		b.Adopt(targets([]int{0}, []int{0}))
		store.content[0] = 7

		b.o = RunnerOptions{
			Steady:         func(Peer) bool { return true },
			HoldsCopies:    func(Peer, uint16) bool { return false },
			IsBeingRemoved: func(*topology.Member) bool { return removed },
		}
		b.cur = TargetsOf(view)
		b.park(0, true)

		if c := b.export(0, new(askOf(5)), true); (c.Lent == removed) || (b.copies.Reserve(0) != removed) {
			t.Errorf("removed: %v; lent: %v, reserve: %v", removed, c.Lent, b.copies.Reserve(0))
		}
	}
}
