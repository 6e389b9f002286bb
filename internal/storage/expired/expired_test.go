package expired

import (
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

type bed struct {
	*Store
	now int64
}

func newBed(t *testing.T, limit int64) *bed {
	b := &bed{now: 1e12}
	live, err := engine.New(engine.Options{MaxBytes: limit, Now: func() int64 { return b.now }, NoBackground: true, Seed: 1, Shards: 4})
	if err == nil {
		b.Store, err = Open(live)
	}
	if err != nil {
		t.Fatal(err)
	}

	for slot := range uint16(engine.Slots) {
		live.SetServing(slot, true)
	}

	b.KeepFor(600_000)
	live.SetHeir(b.Store)
	t.Cleanup(func() {
		live.SetHeir(nil)
		b.Close()
		live.Close()
	})

	return b
}

// read returns whether a key is live, and whether it has an expired value.
func (b *bed) read(key []byte) (live, kept bool) {
	tx := b.live.LockAny(ring.Slot(key))
	defer tx.Unlock()

	_, live = tx.Get(key)
	_, kept = b.Find(tx.Slot(), 0, key)
	return live, kept
}

func (b *bed) load(key, value []byte, ttl int64, nominate bool) {
	_ = b.live.Set(ring.Slot(key), key, value, b.now+ttl)
	if nominate {
		b.Nominate(ring.Slot(key), 0, key)
	}
}

func TestWhatWouldRemoveALiveValueRemovesAnExpiredOne(t *testing.T) {
	b := newBed(t, 8<<20)
	e := b.live
	key := []byte("k")
	slot := ring.Slot(key)

	for name, remove := range map[string]func(){
		"":         func() {},
		"delete":   func() { e.Delete(slot, key) },
		"flush":    e.Flush,
		"drop":     func() { e.DropSlot(slot) },
		"drop db":  func() { e.DropDB(slot, 0) },
		"merge":    func() { e.RemoveIf(slot, 0, func(engine.DB, []byte, uint32) bool { return true }) },
		"fade":     func() { e.RemoveOlder(slot, 0, e.Stamps().Now(b.now), 0, 1) },
		"doubt":    func() { e.Doubt(slot, e.Stamps().Now(b.now)) },
		"withhold": func() { e.Withhold(slot, e.Stamps().Now(b.now)) },
		"loss":     func() { e.SetServing(slot, false) },
	} {
		for _, noticed := range []bool{false, true} {
			b.load(key, key, 10, true)
			b.now += 11
			if noticed {
				b.read(key)
			}

			remove()
			e.Doubt(slot, 0)
			e.Withhold(slot, 0)
			e.SetServing(slot, true)

			if _, kept := b.read(key); kept != (name == "") {
				t.Errorf("%q, expiry noticed %v: kept %v", name, noticed, kept)
			}
		}
	}
}

func TestAFullNodeLosesAtMostHalfAPointOfHits(t *testing.T) {
	sizes := []int{1000}
	if os.Getenv("RINGCACHE_LONG") != "" {
		sizes = []int{100, 300, 1000, 10_000}
	}

	for _, size := range sizes {
		with := hitsOfFullNode(t, size, true)
		without := hitsOfFullNode(t, size, false)
		t.Logf("values of %d bytes: %.2f%% hits, and %.2f%% without grace", size, with, without)

		if with < without-0.5 {
			t.Error("that is more than half a point")
		}
	}
}

// hitsOfFullNode reads ten times as many keys as fit, by Zipf's law, for three TTLs.
func hitsOfFullNode(t *testing.T, size int, grace bool) float64 {
	const limit = 16 << 20
	b := newBed(t, limit)
	rnd := rand.New(rand.NewPCG(1, 2))
	value := make([]byte, size)
	keys := 10 * limit / size
	reads := 3 * keys
	hits := 0

	for i := range reads {
		if i%(reads/300) == 0 {
			b.now += 1000
			b.live.Sweep()
			b.Fit()
		}

		key := strconv.AppendInt(nil, int64(math.Pow(float64(keys), rnd.Float64())), 10)
		live, _ := b.read(key)
		if !live {
			b.load(key, value, 100_000, grace)
		} else if i >= keys {
			hits++
		}
	}

	if used := b.live.Stats().ArenaBytes + b.live.HeirBytes(); used > limit || used < limit*3/4 {
		t.Errorf("%d bytes are used of %d", used, limit)
	}

	return 100 * float64(hits) / float64(reads-keys)
}

func TestAMassExpiryAndItsReloadsKeepToTheLimit(t *testing.T) {
	const limit = 16 << 20
	b := newBed(t, limit)
	value := make([]byte, 4000)
	b.Fit()

	for round := range 4 {
		for i := range 5000 {
			b.read(strconv.AppendInt(nil, int64(5000*(round-1)+i), 10))
			b.load(strconv.AppendInt(nil, int64(5000*round+i), 10), value, 10, true)
		}

		if most := b.live.Ceiling() + b.kept.Ceiling(); most > limit {
			t.Fatalf("round %d: the engines may use %d bytes of %d", round, most, limit)
		}

		b.now += 11
		b.Fit()
	}
}

func TestExpiredValuesYieldToLiveOnes(t *testing.T) {
	const limit = 16 << 20
	const keys = 3300 // four fifths of the limit
	b := newBed(t, limit)
	value := make([]byte, 4000)

	fill := func(prefix string, ttl int64) {
		for i := range keys {
			key := []byte(prefix + strconv.Itoa(i))
			b.load(key, value, ttl, true)
			b.now += 2
			b.read(key)

			if i%100 == 0 {
				b.Fit()
			}
		}
	}

	fill("old", 1)
	if b.Bytes() < limit/5 {
		t.Fatalf("only %d bytes are kept", b.Bytes())
	}

	fill("new", 100_000)
	if got := b.live.Stats().ServedKeys; got != keys {
		t.Errorf("%d of %d live keys are left", got, keys)
	}
}

func TestAValueLostItsRankWhenItExpired(t *testing.T) {
	b := newBed(t, 8<<20)
	value := make([]byte, 1000)
	b.KeepFor(1e8)
	b.Fit()

	// Twice as many as there is room for. Only the first is read while it lives.
	for i := range 1000 {
		key := strconv.AppendInt(nil, int64(i), 10)
		b.load(key, value, 10_000, true)
		for reads := 0; i == 0 && reads < 3; reads++ {
			b.now += 2000
			b.read(key)
		}

		b.now += 10_001
		b.read(key)
	}

	_, hot := b.read([]byte("0"))
	_, cold := b.read([]byte("1"))
	if !hot || cold {
		t.Errorf("the value that was read is kept: %v; its neighbour: %v", hot, cold)
	}
}
