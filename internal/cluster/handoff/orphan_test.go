package handoff

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

const deadGiver = 7

// newHeir has gained slot 0, and has just lost a member.
func newHeir(now *time.Time) *Barrier {
	b := NewBarrier(Peer{Boot: 1}, nil, 1, func() time.Time { return *now })
	b.gained.Add(0)
	b.unmerged = map[uint16]unmergedSlot{}
	b.lostMember = *now

	return b
}

func TestOrphanGivesWayToWhoeverMayHaveServed(t *testing.T) {
	const earlier, later = 6, 8

	for name, c := range map[string]struct {
		lost     uint64
		branches []reported
		taken    bool
	}{
		"only the giver has vanished": {deadGiver, nil, true},
		"so has one before it":        {earlier, nil, true},
		"so has one after it":         {later, nil, false},
		"a member has a branch":       {deadGiver, []reported{{}}, false},
	} {
		b := newHeir(new(time.Now()))
		b.unmerged[0] = unmergedSlot{parts: c.branches}
		b.noteOrphans(Peer{Boot: 2}, []ExportedSlots{{deadGiver, b.gained.Ranges()}}, []reconcile.Loss{{Holder: reconcile.Term{Process: earlier}}})
		b.inheritOrphan(0, []reconcile.Term{{Process: c.lost}})

		parts := b.unmerged[0].parts
		if taken := len(parts) == 1 && isUnserved(&parts[0].Branch); taken != c.taken {
			t.Errorf("%s: taken is %v", name, taken)
		}
	}
}

func TestSlotWaitsBrieflyForAHolderThatMissesADeath(t *testing.T) {
	now := time.Now()
	b := newHeir(&now)
	answer := &Answer{Agreed: true, Backups: []ExportedSlots{{deadGiver, b.gained.Ranges()}}}
	if !b.missesDeath(answer) {
		t.Error("the slot would open empty")
	}

	now = now.Add(deathNewsWait)
	if b.missesDeath(answer) {
		t.Error("the slot waits without end")
	}
}

func TestOnlyTheGiversLatestBranchPassesForTheOriginalOfAnOrphan(t *testing.T) {
	for name, c := range map[string]struct {
		inFile, named uint64 // Asks of the giver; 0: none
		want          reconcile.Term
	}{
		"the file is from before its time": {named: 40, want: reconcile.Term{Process: deadGiver, Ask: 40}},
		"the file has an earlier term":     {inFile: 12, named: 40, want: reconcile.Term{Process: deadGiver, Ask: 40}},
		"the file has the term":            {inFile: 41, named: 40, want: reconcile.Term{Process: deadGiver, Ask: 42}},
		"nobody names the term":            {inFile: 12, want: reconcile.Final(deadGiver)},
	} {
		var file reconcile.History
		if c.inFile != 0 {
			file = file.HeldBy(reconcile.Term{Process: deadGiver, Ask: c.inFile})
		}

		if got := termBeyond(&file, reconcile.Term{Process: deadGiver, Ask: c.named}); got != c.want {
			t.Errorf("%s: the orphan has the term %v; want %v", name, got, c.want)
		}
	}
}
