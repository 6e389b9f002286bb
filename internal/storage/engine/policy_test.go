package engine

import (
	"fmt"
	"testing"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// evicting are the policies that evict, with options for each.
func evicting() map[string]Options {
	all := map[string]Options{PolicyCustom: {Custom: verdicts{verdict: eviction.Drop}}}
	for _, name := range Policies() {
		if policyNamed(name).evicts {
			all[name] = Options{Policy: name}
		}
	}
	return all
}

// Eviction takes no more than writes need and one segment per shard: a write
// needs room for a segment at most, and gives what it does not use to the next.
func TestEvictionTakesNoMoreThanNeeded(t *testing.T) {
	oneGoroutine(t)
	for name, o := range evicting() {
		t.Run(name, func(t *testing.T) {
			o.MaxBytes, o.Shards, o.Seed = 4<<20, 1, 1
			e, c := newTest(t, o)
			n := 0
			s := &e.shards[0] // its sums: Stats looks at every slot
			for ; s.removed[EventEvict] == 0; n++ {
				mustSet(t, e, slotFor(n), keyFor(n), make([]byte, n*131%1200), c.in(int64(1000+n)))
			}
			segment := int64(arena.ChunkBlocks * e.arena.BlockBytes)
			// Evicted <= written + a segment: what is held shrinks by a segment at most.
			held, worst := s.live, int64(0)
			for i := range 12_000 {
				n++
				mustSet(t, e, slotFor(n), keyFor(n), make([]byte, n*131%1200), c.in(int64(1000+n)))
				if i%3 == 0 {
					_, _, _ = e.Get(slotFor(n-i%2000), keyFor(n-i%2000), nil)
				}
				worst = max(worst, held-s.live)
			}
			st := e.Stats()
			if st.Expired != 0 || st.Evicted < 1000 {
				t.Fatalf("%+v", st)
			}
			if worst > segment {
				t.Errorf("%d bytes more than written were evicted, a segment has %d", worst, segment)
			}
			if st.ArenaBytes < 4<<20-segment {
				t.Errorf("%d of %d bytes are used", st.ArenaBytes, 4<<20)
			}
		})
	}
}

func TestTTLEvictsTheSoonestFirst(t *testing.T) {
	slowUnderRace(t)
	for _, shards := range []int{1, 4} {
		e, c := newTest(t, Options{MaxBytes: 1 << 20, Shards: shards, Policy: "ttl", Seed: 1})
		times := []int64{5_000, 100_000, 3_000_000, 9_000_000, 0}
		for i := range 5000 { // 600 KB, times mixed
			deadline := times[i%5]
			if deadline > 0 {
				deadline = c.in(deadline)
			}
			mustSet(t, e, slotFor(i), keyFor(i), make([]byte, 90), deadline)
		}
		lost := func() (n [5]int) {
			for i := range 5000 {
				if !has(e, slotFor(i), keyFor(i)) {
					n[i%5]++
				}
			}
			return n
		}
		for i := 5000; i%64 != 0 || e.Stats().Evicted < 2500; i++ { // forever: they go last
			mustSet(t, e, slotFor(i), keyFor(i), make([]byte, 90), 0)
		}
		n := lost()
		if n[0] < 990 || n[1] < 900 || n[3] > 100 || n[4] > 0 {
			t.Errorf("%d shards: lost %v of 1000 each, soonest first", shards, n)
		}
	}
}

// lfu keeps what is read often through a scan, and lets go of what was.
func TestLFUResistsScansAndForgets(t *testing.T) {
	slowUnderRace(t)
	e, _ := newTest(t, Options{MaxBytes: 1 << 20, Shards: 1, Policy: "lfu", Seed: 1})
	count := func(from int) (n int) {
		for i := range 500 {
			if has(e, slotFor(from+i), keyFor(from+i)) {
				n++
			}
		}
		return n
	}
	read := func(from int) {
		for i := range 500 {
			_, _, _ = e.Get(slotFor(from+i), keyFor(from+i), nil)
		}
	}
	next := 10_000
	scan := func(n int) {
		for range n {
			next++
			mustSet(t, e, slotFor(next), keyFor(next), make([]byte, 100), 0)
		}
	}
	scan(9000) // full, with segments of full size
	for i := range 500 {
		mustSet(t, e, slotFor(i), keyFor(i), make([]byte, 100), 0)
	}
	for range 4 { // twice what fits, in all
		read(0)
		scan(4000)
	}
	if n := count(0); n < 495 {
		t.Errorf("a scan left %d of 500 keys that are read often", n)
	}
	scan(60_000)
	if n := count(0); n > 5 {
		t.Errorf("%d of 500 keys that nobody reads any more are a sediment", n)
	}
}

// Each key is read twice, some keys apart. The memory holds about 11,000.
func TestNewKeysStayUntilTheirLikeReturn(t *testing.T) {
	oneGoroutine(t)
	const keys = 60_000

	for _, apart := range []int{10, 1000, 4000} {
		e, _ := newTest(t, Options{MaxBytes: 1 << 20, Shards: 1, Seed: 1})
		value := make([]byte, 60)
		for i := range keys {
			for _, k := range []int{i + apart, i} {
				if _, _, err := e.Get(slotFor(k), keyFor(k), value[:0]); err != nil {
					mustSet(t, e, slotFor(k), keyFor(k), value, 0)
				}
			}
		}

		if hits := e.Stats().Hits; hits < int64(keys-apart)*85/100 {
			t.Errorf("%d keys apart: %d second reads of %d hit", apart, hits, keys-apart)
		}
	}
}

func TestMeasuringReturnsAllocatesNothing(t *testing.T) {
	slowUnderRace(t)
	e, _ := newTest(t, Options{MaxBytes: 256 << 10, Shards: 1, Seed: 1})
	dst, n := make([]byte, 0, 128), 0
	value := make([]byte, 60)
	var key [32]byte
	step := func() {
		n++
		k := fmt.Appendf(key[:0], "%d", n%5000)
		if _, _, err := e.Get(1, k, dst); err != nil {
			mustSet(t, e, 1, k, value, 0)
		}
	}
	for range 20_000 {
		step()
	}
	if a := testing.AllocsPerRun(20_000, step); a > 0.01 && !raceEnabled {
		t.Errorf("%v allocations per request", a)
	}
}

func TestKeysJustReadWereEvictedBeforeUnreadOnes(t *testing.T) {
	oneGoroutine(t)
	const tenth = 4 << 20 / 240 / 10
	value := make([]byte, 200)

	for _, policy := range []string{"s3fifo", "lru", "lfu", "volatile-lru"} {
		e, c := newTest(t, Options{MaxBytes: 4 << 20, Shards: 1, Policy: policy})
		for i := range 26 * tenth {
			mustSet(t, e, slotFor(i), keyFor(i), value, c.in(oneDay))

			for row := 0; i >= 6*tenth && i%tenth == 0 && row < 6*tenth; row++ {
				if _, _, err := e.Get(slotFor(row), keyFor(row), value[:0]); err != nil {
					t.Fatalf("%s: row %d is gone after %d writes", policy, row, i)
				}
			}
		}
	}
}

func TestNewKeysWereEvictedWhileOlderUnreadOnesStayed(t *testing.T) {
	const keys = 4 << 20 / 750
	e, _ := newTest(t, Options{MaxBytes: 4 << 20, Shards: 2})
	for i := range 2 * keys {
		mustSet(t, e, slotFor(i), keyFor(i), make([]byte, 700), 0)
	}

	for i := 2*keys - keys/2; i < 2*keys; i++ {
		if !has(e, slotFor(i), keyFor(i)) {
			t.Fatalf("key %d of %d is gone", i, 2*keys)
		}
	}
}

func TestLoginsWentWhenTheMainQueueSpun(t *testing.T) {
	const rows, logins = 3600, 100
	login := func(i int) []byte { return fmt.Appendf(nil, "session:%032d", i) }
	row := make([]byte, 1000)

	e, c := newTest(t, Options{MaxBytes: 4 << 20, Shards: 4})
	for i := range logins {
		mustSet(t, e, slotFor(i), login(i), row[:400], c.in(oneDay))
	}
	for i := range rows {
		mustSet(t, e, slotFor(i), keyFor(i), row, c.in(oneDay))
		e.Get(slotFor(i), keyFor(i), row[:0])
	}

	if err := e.SetMaxBytes(3500 << 10); err != nil {
		t.Fatal(err)
	}
	for i := range logins {
		if !has(e, slotFor(i), login(i)) {
			t.Fatalf("login %d is gone", i)
		}
	}
}
