package engine

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// The log is held against a map, through growth and trimming.
func TestChangeLogAgainstAMap(t *testing.T) {
	e, c := logged(t)
	r := rand.New(rand.NewPCG(1, 1))
	model := map[uint64][]changes.Record{} // the beginning of a key, if it has one, and its last change

	for step := range 40_000 {
		c.add(2)
		k := changes.Record{Key: r.Uint64N(3000), Stamp: e.stamp() + 1, Kind: changes.Kind(r.IntN(int(changes.Renewed)))}
		if had := model[k.Key]; (k.Kind == changes.Changed) && (had != nil) && (had[0].Kind != changes.Changed) {
			model[k.Key] = []changes.Record{had[0], k}
		} else {
			model[k.Key] = []changes.Record{k}
		}
		addRecords(e, k)
		if step%5000 != 4999 {
			continue
		}

		before := stampAt(c.in(-r.Int64N(8000)))
		e.TrimChanges(before)
		maps.DeleteFunc(model, func(_ uint64, of []changes.Record) bool { return of[len(of)-1].Stamp < before })

		if listed, _, _ := e.Listed(); (listed != int64(len(model))) || (e.ListedIn(1) != listed) {
			t.Fatalf("step %d: %d keys are counted as %d", step, len(model), listed)
		}

		got := sortRecords(e.Changes(1, false).Records)
		want := sortRecords(slices.Concat(slices.Collect(maps.Values(model))...))
		if !slices.Equal(got, want) {
			t.Fatalf("step %d: the log's %d records differ from the map's %d", step, len(got), len(want))
		}
	}
}

func TestFullChangeListTakesItsBytes(t *testing.T) {
	slowUnderRace(t)
	e, _ := logged(t)
	for i := range minListed + 1000 {
		_, _ = e.Delete(slotFor(i), keyFor(i))
	}
	size := uintptr(0)
	for i := range e.shards {
		for _, set := range e.shards[i].log.listed {
			size += uintptr(cap(set.places)) * unsafe.Sizeof(listedKey{})
		}
	}
	if listed, most, _ := e.Listed(); listed != 524_288 || most != listed || size > 524_288*(ChangeBytes+1) {
		t.Errorf("%d of %d keys take %d bytes", listed, most, size)
	}
}

// A log is handed over in the order of its places. Put back in that order, its keys must not pile up,
// or each one walks past all the earlier ones while the shard is locked.
func TestChangeLogThatIsPutBackStaysScattered(t *testing.T) {
	const keys = 20_000

	e, _ := logged(t)
	random := rand.New(rand.NewPCG(1, 1))
	for range keys {
		addRecords(e, changes.Record{Key: uint64(random.Uint32()), Stamp: e.stamp(), Kind: changes.Changed})
	}

	taken := e.Changes(1, true)
	addRecords(e, taken.Records[:keys/2]...)

	s, _ := e.hold(1)
	defer s.unlock()

	longest := 0
	run := 0
	for _, k := range s.log.listed[e.place(1)].places {
		run++
		if k.at == 0 {
			run = 0
		}
		longest = max(longest, run)
	}

	if longest > keys/8 {
		t.Errorf("%d of %d keys stand in one run", longest, keys/2)
	}
}
