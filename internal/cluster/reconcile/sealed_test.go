package reconcile

import (
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestEntriesInDoubtAreNotSealed(t *testing.T) {
	const born, now = 1000, 90_000
	vanished := Term{Process: 7, Ask: 1}
	for _, tc := range []struct {
		name string
		h    History
		born int64 // 0: not sealable
	}{
		{"sound", History{Born: born}, born},
		{"opened in the place of a vanished holder", History{Born: born, Gaps: []Gap{{Holder: vanished, At: born}}}, born},
		{"dated by the wall clock", History{Born: born, Restored: 80_000}, 1},
		{"fading", Copies(vanished, born), 0},
		{"withheld", History{Born: born}.Resumed(7, 70_000, 80_000), 0},
		{"sealed copies", History{Born: born, Gaps: []Gap{{Holder: vanished, At: 60_000}}}, 0},
	} {
		if got, ok := tc.h.Sealable(now); got != tc.born || ok != (tc.born != 0) {
			t.Errorf("%s: sealable: %v, born at %d, want %d", tc.name, ok, got, tc.born)
		}
	}
}

func TestSealEndsOnlyTheDoubtAboutItsCopies(t *testing.T) {
	owner := Term{Process: 7, Ask: 1}
	copies := Copies(owner, 60_000)
	if h, ok := copies.Sealed(owner.Process, 1000); !ok || h.doubtedBefore() != 0 || h.gapOf(owner.Process) < 0 {
		t.Errorf("sealed: %v, with the history %+v", ok, h)
	}
	if _, ok := copies.Sealed(8, 1000); ok {
		t.Error("another process has sealed them")
	}
	if _, ok := copies.With(Gap{At: 70_000, Due: 600_000}).Sealed(owner.Process, 1000); ok {
		t.Error("the seal has ended a later doubt")
	}
}

// The other side of a split has changed keys before the owner saved, and meets the copies after that.
func TestChangesBeforeATakeoverCountAgainstSealedCopies(t *testing.T) {
	const born, changed, takenOver, now = 1000, 30_000, 60_000, 900_000
	h, _ := Copies(Term{Process: 7, Ask: 1}, takenOver).Sealed(7, born)
	copies := Branch{History: h.HeldBy(Term{Process: 8, Ask: 1}), Entries: 5, Live: true}
	other := Branch{History: History{Born: 20_000}.HeldBy(Term{Process: 9, Ask: 1}), Live: true}

	other.Changes = engine.Changes{Keys: []engine.Change{{Fingerprint: 42, At: changed}}}
	if _, results := Merge(now, []Branch{copies, other}, nil); !results[0].Rejects(0, 42) || results[0].Rejects(0, 43) {
		t.Errorf("after a listed change: %+v", results[0])
	}
	other.Changes = engine.Changes{Unlisted: changed}
	if merged, _ := Merge(now, []Branch{copies, other}, nil); merged.doubtedBefore() <= changed {
		t.Errorf("after an unlisted change nothing fades: %+v", merged)
	}
}
