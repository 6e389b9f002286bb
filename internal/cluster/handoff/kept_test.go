package handoff

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestKeptCopiesLoseTheirMarkAfterAnHour(t *testing.T) {
	b, s, now := copied(t)
	b.Adopt(targets([]int{0}, []int{0}))

	for minute := 1; minute <= 61; minute++ {
		*now = now.Add(time.Minute)
		b.Tick()
		if b.Counts().Fading > 0 || s.content[0] == 0 || b.history[0].HasCopies() != (minute < 60) {
			t.Fatalf("minute %d: %+v", minute, b.history[0])
		}
	}

	if born, ok := b.history[0].Sealable(b.millis()); !ok || born != 1 {
		t.Errorf("sealable %t, born %d", ok, born)
	}
}

func TestNodeThatStalledRepeatedlyFadedItsKeys(t *testing.T) {
	b, _, now := copied(t)
	b.EndCopies(Peer{nodeID(1), 1}, 0)
	b.Adopt(targets([]int{0, 1, 2}, []int{0}))
	agreeAll(b, nil)

	for range 8 {
		*now = now.Add(5 * time.Second)
		b.Recheck(4 * time.Second)
	}
	if b.Counts().Fading != 1 {
		t.Fatal("standstills that nobody has confirmed cause no doubt")
	}

	agreeAll(b, nil)
	if b.Counts().Fading != 0 {
		t.Errorf("the slot fades: %+v", b.history[0].Gaps)
	}
}

// A machine that is stopped right after a benchmark has unlisted changes that seem later than its stop.
func TestBenchmarkedNodeMadeItsClusterFade(t *testing.T) {
	const stopped = 5000
	b := NewBarrier(Peer{nodeID(0), 2}, newBitSlots(1), 1, func() time.Time { return time.UnixMilli(2 * stopped) })
	tried := reconcile.Branch{History: reconcile.History{Born: 1}, Changes: engine.Changes{Unlisted: stopped + 20}}
	b.Restore(&reconcile.Inventory{Now: stopped, Parts: []reconcile.Part{{Branch: tried}}}, Previous{Self: Peer{nodeID(0), 1}})

	host := reconcile.Cluster{ID: 1, Newcomers: []reconcile.Newcomer{{ID: b.roster.Cluster.ID, Met: b.millis()}}}
	brought := b.branch(0, false)
	brought.Admit(b.roster, new(reconcile.Roster).WithCluster(host))

	if brought.Changes.Unlisted != 0 {
		t.Errorf("a change at %d counts in the cluster", brought.Changes.Unlisted)
	}
}

func TestSecondCopiesAreTakenOnlyWithoutTheFirst(t *testing.T) {
	offer := func(holder int, entries int64, second bool) reported {
		from := Peer{nodeID(holder), 1}
		history := reconcile.Copies(reconcile.Term{Process: 9}, 1).HeldBy(reconcile.Term{Process: from.Process()})
		part := reconcile.Part{Branch: reconcile.Branch{History: history, Entries: entries}}

		return reported{Part: part, from: Export{from, 1}, second: second}
	}

	for want, offers := range map[int][]reported{
		1: {offer(2, 9, true), offer(1, 3, false)},
		2: {offer(2, 9, true)},
		3: {offer(2, 1, true), offer(3, 9, true)},
	} {
		b := NewBarrier(Peer{nodeID(0), 1}, newBitSlots(1), 1, time.Now)
		if got := b.chooseCopies(0, offers); len(got) != 1 || got[0].from.Peer.ID != nodeID(want) {
			t.Errorf("want the copies of node %d, got %+v", want, got)
		}
	}
}

func TestHeirKeepsItsCopiesIfAnotherHolderHearsOfTheDeathFirst(t *testing.T) {
	b, slots, now := copied(t)
	all := []Range{{First: 0, Last: 0}}
	owner := reconcile.Term{Process: Peer{nodeID(1), 1}.Process()}
	second := reconcile.Copies(owner, now.UnixMilli()).HeldBy(reconcile.Term{Process: Peer{nodeID(2), 1}.Process()})

	// The owner drains, and falls silent. The second holder gives it up, and exports what it has.
	b.Adopt(targets([]int{0, 1, 2}, []int{0}))
	ask := b.pending[nodeID(2)].Ask
	inventory := &reconcile.Inventory{Roster: b.roster, Parts: []reconcile.Part{{Branch: reconcile.Branch{History: second, Entries: 7}}}}
	b.Answered(ask, Answer{Agreed: true, Inventory: inventory, Exports: []ExportedSlots{{ask.ID, all}}, Seconds: all})

	b.Adopt(targets([]int{0, 2}, []int{0}))
	agreeAll(b, nil)

	if (slots.content[0] != 7) || (b.counts.TakenOver != 1) {
		t.Errorf("the slot has %d entries, and %d slots were taken over", slots.content[0], b.counts.TakenOver)
	}
}
