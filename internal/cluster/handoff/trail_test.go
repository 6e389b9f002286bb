package handoff

import (
	"math/rand/v2"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

func TestTrailNamesEveryChangeAboveItsFloor(t *testing.T) {
	const slots = 40
	random := rand.New(rand.NewPCG(1, 2))

	var trails Trails
	latest := [slots]map[uint32]uint64{}
	for slot := range uint16(slots) {
		trails.Begin(slot, 1, 0)
		latest[slot] = map[uint32]uint64{}
	}

	for stamp := uint64(2); stamp < 4*minSteps; stamp++ {
		slot := uint16(random.IntN(random.IntN(slots) + 1)) // the last ones change seldom
		key := random.Uint32N(3000)
		trails.Add(slot, key, changes.Stamp(stamp))
		latest[slot][key] = stamp
	}

	for slot := range uint16(slots) {
		trail := trails.of(slot)
		named := map[uint32]uint64{}
		for _, change := range trail.Keys {
			named[change.Fingerprint] = change.Stamp
		}

		if (trail.Floor >= 3*minSteps) || (len(named) != len(trail.Keys)) {
			t.Errorf("slot %d has the floor %d, and %d records for %d keys", slot, trail.Floor, len(trail.Keys), len(named))
		}
		for key, stamp := range latest[slot] {
			if (stamp > trail.Floor) && (named[key] != stamp) {
				t.Fatalf("key %d of slot %d was changed at %d, and its trail says %d", key, slot, stamp, named[key])
			}
		}
	}
}

func TestTrailsTakeNoMemoryWithOneReplica(t *testing.T) {
	var trails Trails
	trails.Begin(3, 0, 1<<30)

	if (trails.Bytes() != 0) || trails.exists(3) {
		t.Errorf("they take %d bytes", trails.Bytes())
	}
}

func TestTrailBeginsAnewAfterChangesWithoutAStamp(t *testing.T) {
	var trails Trails
	trails.Begin(3, 10, 0)
	trails.Add(3, 100, 11)

	trails.Add(3, 101, 0)
	if trails.exists(3) {
		t.Fatal("the trail lacks a change, and goes on")
	}

	trails.Add(3, 102, 20)
	if trail := trails.of(3); (trail.Floor != 20) || (len(trail.Keys) != 0) {
		t.Errorf("want no keys above the floor 20, got %+v", trail)
	}
}
