package transfer

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// fillTiers gives slots of the giver keys of all tiers, and returns how many each tier has.
func (p *pair) fillTiers(r *rand.Rand, sizes []int) (counts [engine.Tiers]int) {
	for i, size := range sizes {
		slot := uint16(i)
		p.giver.SetServing(slot, true)

		for k := range size {
			tier := engine.Tier(r.IntN(int(engine.Tiers)))
			counts[tier]++
			key := fmt.Append([]byte{'0' + byte(tier)}, k)
			if err := p.giver.eng.Set(slot, key, key, 0); err != nil {
				p.tb.Fatal(err)
			}
			for range engine.TierCold - tier {
				_, _, _ = p.giver.eng.Get(slot, key, nil) // it was just stored
			}
		}
	}

	return counts
}

func TestColdKeysCameBeforeTheHotKeysOfOtherSlots(t *testing.T) {
	for seed := range uint64(4) {
		within(t, func(t *testing.T, p *pair) {
			r := rand.New(rand.NewPCG(seed, 0))
			sizes := []int{3000 + r.IntN(3000), 0, 1, 2, r.IntN(50), r.IntN(500), r.IntN(1500)}
			want := p.fillTiers(r, sizes)

			p.lend = seed%2 == 1
			for slot := range sizes {
				p.slot = uint16(slot)
				p.begin()
			}
			p.taker.SetRate(2000+r.IntN(5000), 0)
			p.taker.SetPaused(false)

			var got [engine.Tiers]int
			for end := time.Now().Add(time.Minute); p.taker.Open() && time.Now().Before(end); {
				pass(50*time.Millisecond + time.Nanosecond)
				clear(got[:])
				for slot, size := range sizes {
					p.taker.eng.KeysInSlot(uint16(slot), size, func(key []byte) { got[key[0]-'0']++ })
				}
				if (got[1] > 0 && got[0] < want[0]) || (got[2] > 0 && got[1] < want[1]) {
					t.Fatalf("seed %d: %v of %v have come", seed, got, want)
				}
			}

			if sent := int(p.giver.Figures().Given); got != want || sent != want[0]+want[1]+want[2] {
				t.Errorf("seed %d: %d keys were sent, and %v of %v have come", seed, sent, got, want)
			}
			if p.giver.Keys(0) != int64(sizes[0]) {
				t.Errorf("seed %d: the giver has %d keys", seed, p.giver.Keys(0))
			}
		})
	}
}

func TestAnIdleMoveKeptToTheFloor(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		for i := range FloorRate {
			p.set(fmt.Sprint("k", i), "v", 0)
		}

		p.begin()
		p.taker.SetPaused(false)
		pass(time.Second / 10)

		if n := p.taker.Keys(p.slot); n != FloorRate {
			t.Errorf("%d keys have come", n)
		}
	})
}

func TestPackedEntries(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		want := entry{key: fmt.Append(nil, r.Int()), value: make([]byte, r.IntN(300)), ttl: r.Int64(), heat: engine.Heat(r.Uint32()),
			typ: engine.Type(r.IntN(engine.MaxTypes)), paged: r.IntN(2) == 0}
		packed := want.pack(nil)

		var got entry
		if rest, err := got.unpack(packed); err != nil || len(rest) > 0 || !reflect.DeepEqual(got, want) {
			t.Fatalf("%+v became %+v: %v", want, got, err)
		}
		if _, err := got.unpack(packed[:r.IntN(len(packed))]); err == nil {
			t.Fatalf("a part of %+v was accepted", want)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(entry{key: []byte("k"), value: []byte("v"), ttl: 1000, paged: true}.pack(nil))
	f.Fuzz(func(t *testing.T, packed []byte) {
		var first, second entry
		if _, err := first.unpack(packed); err != nil {
			return
		}
		if _, err := second.unpack(first.pack(nil)); err != nil || !reflect.DeepEqual(first, second) {
			t.Fatalf("%+v became %+v: %v", first, second, err)
		}
	})
}
