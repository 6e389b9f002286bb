package handoff

import (
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// notedDeclines are Moves that only note which exports are to end.
type notedDeclines struct{ exports []Export }

func (m *notedDeclines) DeclineAfterImport(_ uint16, from Export) {
	m.exports = append(m.exports, from)
}
func (m *notedDeclines) NoteOrigin(uint16, Origin)                      {}
func (m *notedDeclines) Unfetched(uint16, uint64) []reconcile.Unfetched { return nil }
func (m *notedDeclines) BackupOf(uint16) (Peer, bool)                   { return Peer{}, false }
func (m *notedDeclines) StandBy(uint16, []Export)                       {}

// The first taker has taken the giver for dead meanwhile, so it never says that it is done.
func TestNextOwnerEndsTheExportToAnEarlierTaker(t *testing.T) {
	now := time.Unix(1000, 0)
	clock := func() time.Time {
		now = now.Add(time.Millisecond)
		return now
	}

	var nodes []*Barrier
	for i := range 3 {
		nodes = append(nodes, NewBarrier(Peer{nodeID(i), 1}, newBitSlots(1), 1, clock))
	}
	giver := nodes[0]
	moves := new(notedDeclines)
	nodes[2].o.Moves = moves

	giveTo := func(owner int) {
		next := targets([]int{0, 1, 2}, []int{owner})
		var asks []Ask
		for i, b := range nodes {
			own := b.Adopt(next)
			if i == owner {
				asks = own
			}
		}

		for ; len(asks) > 0; asks = asks[1:] {
			ask := asks[0]
			member := nodes[next.index(ask.To)]
			answer, _ := member.Release(Request{From: nodes[owner].self, Ask: ask.ID, Ranges: ask.Ranges, Pull: ask.Pull, Last: true})
			asks = append(asks, nodes[owner].Answered(ask, answer)...)
		}
	}

	giveTo(0)
	giver.slots.(*bitSlots).cell(0).write(1, giver.millis(), false)
	giveTo(1)
	giveTo(2)

	if kept := giver.exported[0]; !kept.passed || (kept.Entries == 0) || !nodes[2].slots.Serving(0) {
		t.Fatalf("the slot has not passed its first taker by: %+v", kept)
	}
	if !slices.ContainsFunc(moves.exports, func(c Export) bool { return c.Peer == giver.self }) {
		t.Errorf("the giver is never told to drop its entries; declined are %v", moves.exports)
	}
}

func TestEmptySlotDatesTheHandoverOfItsChanges(t *testing.T) {
	store := newBitSlots(1)
	giver := NewBarrier(Peer{nodeID(0), 1}, store, 1, func() time.Time { return time.Unix(1000, 0) })
	giver.Adopt(targets([]int{0}, []int{0}))
	store.cell(0).write(0, giver.millis(), true) // a delete
	giver.Adopt(targets([]int{0, 1}, []int{1}))

	answer, _ := giver.Release(askOf(5))
	if part := answer.Inventory.Parts[0]; (part.Entries != 0) || (len(part.Changes.Keys) != 1) || (len(part.Handovers) != 1) {
		t.Errorf("want no entry, one change and one handover: %+v", part)
	}
}

func TestThirdNodeGetsTheEntriesOfAnAgreementThatNeverArrived(t *testing.T) {
	w, b, _ := giver()
	b.Release(askOf(5))

	settle(w, targets([]int{0, 1, 2}, []int{2}))
	w.fetchAll()
	if got := w.slots[2].cell(0).value; got != 1 {
		t.Errorf("the next owner has the value %d, want 1", got)
	}
}

// The taker has failed before it could say that it has the slot, and the next owner has its copies.
func TestGiversChangesCostTheCopiesOfItsTakerNoKey(t *testing.T) {
	taker := Peer{nodeID(1), 1}

	for _, claimed := range []bool{false, true} {
		store := newBitSlots(1)
		giver := NewBarrier(Peer{nodeID(0), 1}, store, 1, func() time.Time { return time.Unix(1000, 0) })
		giver.Adopt(targets([]int{0}, []int{0}))
		store.cell(0).write(1, giver.millis(), true)

		giver.o = RunnerOptions{Steady: func(Peer) bool { return true }, HoldsCopies: func(Peer, uint16) bool { return false }}
		giver.Adopt(targets([]int{0, 1, 2}, []int{1}))
		giver.Release(askOf(5))
		if claimed {
			giver.ClaimReserve(taker, 0, false, reconcile.Filter{})
		}

		giver.Adopt(targets([]int{0, 2}, []int{2}))
		answer, _ := giver.Release(Request{From: Peer{nodeID(2), 1}, Ranges: slot0, Last: true, Ask: 1})
		if part := answer.Inventory.Parts[0]; (len(part.Changes.Keys) > 0) && (part.Entries == 0) {
			t.Errorf("claimed: %v; a change is reported without its entry: %+v", claimed, part)
		}
	}
}
