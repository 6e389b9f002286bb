package reconcile

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

const trailNow = 1_000_000

// copiesAt returns kept copies of process 9 that a holder has taken over at a time.
func copiesAt(holder uint64, at int64, heard uint64, trail *Trail) Branch {
	h := Copies(Term{9, 1}, at)
	h.Gaps[0].Heard = heard
	h.Gaps[0].Trail = trail

	return Branch{History: h.KeepingCopies().HeldBy(Term{holder, 1}), Entries: 100}
}

func TestCopiesThatAreBehindLoseOnlyTheKeysBeyondTheirPosition(t *testing.T) {
	trail := &Trail{Floor: 10, Keys: []Posted{{1, 20}, {2, 21}, {3, 30}}}

	// The holder that is behind may have noticed the end long before the other, or long after.
	for _, at := range []int64{trailNow - 60_000, trailNow - 30_000, trailNow} {
		behind := copiesAt(1, at, 20, &Trail{Floor: 5, Keys: []Posted{{1, 22}}})
		h, results := Merge(trailNow, []Branch{behind, copiesAt(2, trailNow-30_000, 30, trail)}, nil)

		if got := slices.Sorted(maps.Keys(results[0].Changed)); !slices.Equal(got, []uint32{2, 3}) || (results[0].Only != nil) {
			t.Errorf("at %d, those behind lose %v", at, got)
		}
		if !results[1].IsZero() || results[0].Unsure || results[1].Unsure {
			t.Errorf("at %d: %+v", at, results)
		}
		if g, _ := h.CopiedFrom(); !g.kept() || (g.Heard != 30) || (g.Trail != trail) {
			t.Errorf("at %d, the gap is %+v", at, g)
		}
	}
}

func TestCopiesBehindTheFloorGoButForLaterWrites(t *testing.T) {
	behind := copiesAt(1, trailNow-60_000, 9, nil)
	behind.Live = true
	behind.Changes.Keys = []engine.Change{
		{Fingerprint: 1, At: trailNow - 50_000, Written: trailNow - 50_000, Blind: true},
		{Fingerprint: 2, At: trailNow - 30_000, Written: trailNow - 30_000},
	}

	// The owner went on for 20 s. The further holder then stood still until now.
	h, results := Merge(trailNow, []Branch{behind, copiesAt(2, trailNow, 20_000_000, &Trail{Floor: 10})}, nil)

	if !maps.Equal(results[0].Only, map[uint32]bool{2: true}) || !h.HasKeptCopies() {
		t.Errorf("%+v, with the gaps %+v", results[0], h.Gaps)
	}
	if !results[1].Changed[1] || !results[1].Changed[2] {
		t.Errorf("the further copies lose only %v", results[1].Changed)
	}
}

func TestCompleteCopiesDoNotGoForOnesThatWereBeingFilled(t *testing.T) {
	filling := copiesAt(2, trailNow, 30, &Trail{Floor: 10, Keys: []Posted{{4, 12}}, Second: true})
	filling.Entries = 3

	if _, results := Merge(trailNow, []Branch{copiesAt(1, trailNow, 9, nil), filling}, nil); results[0].Drop || (len(results[0].Changed) != 1) {
		t.Errorf("want all but the named key to stay, got %+v", results[0])
	}
}

func TestTrailsTravelInAnInventory(t *testing.T) {
	part := Part{Slot: 7, Branch: copiesAt(1, trailNow, 30, &Trail{Floor: 10, Keys: []Posted{{1, 20}, {2, 31}}})}
	sent := &Inventory{Now: trailNow, Roster: new(Roster), Parts: []Part{part}}

	got, err := Decode(sent.Encode())
	if (err != nil) || !reflect.DeepEqual(got.Parts[0].Gaps[0].Trail, part.Gaps[0].Trail) {
		t.Fatalf("want the same trail, got %+v, %v", got, err)
	}

	if stored := part.WithoutTrails(); stored.HasTrail() || !part.HasTrail() {
		t.Error("a trail is stored, or was taken from the original")
	}
}

func TestCopiesThatHaveMissedAFlushGo(t *testing.T) {
	flushed := copiesAt(2, trailNow, 30, &Trail{Floor: 10})
	flushed.Entries = 0

	if _, results := Merge(trailNow, []Branch{copiesAt(1, trailNow, 9, nil), flushed}, nil); !results[0].Drop {
		t.Errorf("want all of them to go, got %+v", results[0])
	}
}

func TestDeleteOfASlotsLastKeyHoldsAgainstALaterHolder(t *testing.T) {
	emptied := copiesAt(2, trailNow-30_000, 30, &Trail{Floor: 10, Keys: []Posted{{4, 25}}})
	emptied.Entries = 0
	served, _ := Merge(trailNow-30_000, []Branch{emptied}, nil)

	_, results := Merge(trailNow, []Branch{copiesAt(1, trailNow-60_000, 20, nil), {History: served, Live: true}}, nil)
	if !results[0].Changed[4] || results[0].Unsure {
		t.Errorf("want the key to go and nothing to fade, got %+v", results[0])
	}
}

func TestEditOfACopyOutlastsAMissedWriteButNoDelete(t *testing.T) {
	owner := Branch{History: History{Born: 1, Terms: []Term{{9, 1}}}, Entries: 100, Live: true}
	owner.Changes.Keys = []engine.Change{{Fingerprint: 1, At: trailNow - 65_000, Written: trailNow - 65_000}, {Fingerprint: 2, At: trailNow - 65_000}}

	copies := copiesAt(1, trailNow-60_000, 20, nil)
	copies.Missed = &Missed{Since: trailNow - 70_000}
	for fingerprint := range uint32(3) {
		copies.Changes.Keys = append(copies.Changes.Keys, engine.Change{Fingerprint: fingerprint, At: trailNow - 9000, Written: trailNow - 9000})
	}

	if _, results := Merge(trailNow, []Branch{owner, copies}, nil); !maps.Equal(results[1].Only, map[uint32]bool{0: true, 1: true}) {
		t.Errorf("want the keys 0 and 1 to stay, got %+v", results[1])
	}
}
