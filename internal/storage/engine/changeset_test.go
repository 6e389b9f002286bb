package engine

import (
	"math/rand/v2"
	"testing"
	"unsafe"
)

// The log is held against a map, through growth and trimming, and across the wrap of its stamps.
func TestChangeLogAgainstAMap(t *testing.T) {
	e, c := logged(t)
	c.ms.Store(3<<31 - 40_001)
	r, want := rand.New(rand.NewPCG(1, 1)), map[uint32]Change{}
	for step := range 40_000 {
		c.add(2) // never a multiple of 2^31, which a stamp cannot tell from 1 ms later
		k := Change{Fingerprint: r.Uint32N(3000), At: c.now(), Blind: r.IntN(2) == 0}
		k.Written = want[k.Fingerprint].Written
		if k.Blind {
			k.Written = k.At
		}
		want[k.Fingerprint] = k
		e.AddChanges(1, Changes{Keys: []Change{k}})
		if step%5000 != 4999 {
			continue
		}
		before := c.in(-r.Int64N(8000))
		e.TrimChanges(before)
		for fingerprint, k := range want {
			if k.At < before {
				delete(want, fingerprint)
			}
		}
		got := e.Changes(1, false).Keys
		if listed, _, _ := e.Listed(); len(got) != len(want) || listed != int64(len(want)) || e.ListedIn(1) != listed {
			t.Fatalf("step %d: %d keys, counted as %d, want %d", step, len(got), listed, len(want))
		}
		for _, k := range got {
			if k != want[k.Fingerprint] {
				t.Fatalf("step %d: %+v, want %+v", step, k, want[k.Fingerprint])
			}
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

	e, c := logged(t)
	random := rand.New(rand.NewPCG(1, 1))
	for range keys {
		e.AddChanges(1, Changes{Keys: []Change{{Fingerprint: random.Uint32(), At: c.now()}}})
	}

	taken := e.Changes(1, true)
	e.AddChanges(1, Changes{Keys: taken.Keys[:keys/2]})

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
