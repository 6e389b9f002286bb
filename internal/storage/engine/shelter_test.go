package engine

import (
	"container/list"
	"math/rand/v2"
	"path/filepath"
	"testing"
)

const oneDay = 24 * 3600 * 1000

func acquire(t *testing.T, e *Engine, i int, value []byte) {
	tx := e.LockAny(slotFor(i))
	defer tx.Unlock()

	if err := tx.Acquire(keyFor(i), value, tx.Now()+oneDay); err != nil {
		t.Fatal(err)
	}
}

// exactLRU is a cache without any overhead for its keys.
type exactLRU struct {
	room  int
	order list.List // of lruEntry
	keys  map[int]*list.Element
}

type lruEntry struct{ key, size int }

// use reads a key, and stores it after a miss.
func (l *exactLRU) use(key, size int) (hit bool) {
	if at := l.keys[key]; at != nil {
		l.order.MoveToFront(at)
		return true
	}

	l.keys[key] = l.order.PushFront(lruEntry{key, size})
	l.room -= size
	for l.room < 0 {
		last := l.order.Remove(l.order.Back()).(lruEntry)
		delete(l.keys, last.key)
		l.room += last.size
	}

	return false
}

// The traffic is that of interop/rivals in small: popular rows, and logins that are seldom read.
func TestLoginsAreLostNoMoreOftenThanUnderLRU(t *testing.T) {
	oneGoroutine(t)
	const memory, rows, requests = 8 << 20, 24_000, 150_000

	for _, nx := range []bool{true, false} {
		e, c := newTest(t, Options{MaxBytes: memory, Shards: 4, Seed: 1})
		lru := exactLRU{room: memory, keys: map[int]*list.Element{}}
		random := rand.New(rand.NewPCG(1, 2))
		popular := rand.NewZipf(random, 1.01, 1, rows-1)
		row := make([]byte, 2000)

		var logins [700]int
		var lost, lostByLRU, misses, missesOfLRU int
		read := func(i, size int, own, other *int) bool {
			if !lru.use(i, size) {
				*other++
			}

			_, _, err := e.Get(slotFor(i), keyFor(i), row[:0])
			if err != nil {
				*own++
			}
			return err == nil
		}

		for n := range requests {
			if random.IntN(100) >= 7 {
				if i := int(popular.Uint64()); !read(i, len(row), &misses, &missesOfLRU) {
					mustSet(t, e, slotFor(i), keyFor(i), row, c.in(oneDay))
				}
				continue
			}

			login := &logins[random.IntN(len(logins))]
			if *login != 0 && read(*login, 40, &lost, &lostByLRU) && random.IntN(10) > 0 {
				continue
			}

			*login = rows + n
			lru.use(*login, 40)
			if nx {
				acquire(t, e, *login, row[:40])
			} else {
				mustSet(t, e, slotFor(*login), keyFor(*login), row[:40], c.in(oneDay))
			}
		}

		t.Logf("NX %v: %d logins lost and %d rows missed; LRU: %d and %d", nx, lost, misses, lostByLRU, missesOfLRU)
		if lost > lostByLRU || misses > missesOfLRU {
			t.Error("that is worse than LRU")
		}
		verifyAll(t, e)
	}
}

func TestEveryPolicyCanEmptyTheShelter(t *testing.T) {
	for _, name := range Policies() {
		if name == "noeviction" {
			continue
		}

		e, _ := newTest(t, Options{MaxBytes: 256 << 10, Shards: 2})
		for i := range 500 {
			acquire(t, e, i, make([]byte, 1000))
		}
		if err := e.SetPolicy(name); err != nil {
			t.Fatal(err)
		}

		mustSet(t, e, 0, []byte("large"), make([]byte, 245<<10), 0)
		verifyAll(t, e)
	}
}

func TestLocksOutliveAWarmRestartAndTheWritesAfterIt(t *testing.T) {
	const locks = 50
	o := Options{MaxBytes: 1 << 20, File: filepath.Join(t.TempDir(), "arena")}
	write := func(e *Engine, from, n int) {
		for i := from; i < from+n; i++ {
			mustSet(t, e, slotFor(i), keyFor(i), make([]byte, 1000), 0)
		}
	}

	e, _ := newTest(t, o)
	write(e, 1000, 2000)
	for i := range locks {
		acquire(t, e, i, []byte("owner"))
	}
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}

	e, _ = newTest(t, o)
	write(e, 3000, 1000)
	for i := range locks {
		if !has(e, slotFor(i), keyFor(i)) {
			t.Fatalf("lock %d is gone", i)
		}
	}
	verifyAll(t, e)
}

func TestAFloodOfAcquiredKeysEvictsNoMoreThanOneOfOthers(t *testing.T) {
	const hot = 1000
	value := make([]byte, 1000)

	keptAfter := func(write func(e *Engine, i int)) (kept int) {
		e, _ := newTest(t, Options{MaxBytes: 2 << 20, Shards: 2, Seed: 1})
		for i := range 10 * hot {
			write(e, i)
			if i < hot {
				e.Get(slotFor(i), keyFor(i), nil)
			}
		}

		for i := range hot {
			if has(e, slotFor(i), keyFor(i)) {
				kept++
			}
		}
		verifyAll(t, e)
		return kept
	}

	acquired := keptAfter(func(e *Engine, i int) { acquire(t, e, i, value) })
	plain := keptAfter(func(e *Engine, i int) { mustSet(t, e, slotFor(i), keyFor(i), value, e.Now()+oneDay) })
	t.Logf("of %d keys that were read, Acquire leaves %d and Set %d", hot, acquired, plain)
	if acquired < plain*95/100 {
		t.Error("acquired keys have displaced them")
	}
}

// A loop that is longer than the memory hits what the main queue holds.
func TestTheShelterCostsLoopsNoMoreThanItsShare(t *testing.T) {
	oneGoroutine(t)
	const requests = 12_000
	value := make([]byte, 1000)

	hitRatio := func(acquired int) float64 {
		e, c := newTest(t, Options{MaxBytes: 1 << 20, Shards: 1, Seed: 1})
		for n := range requests {
			i := n % 3000
			if _, _, err := e.Get(slotFor(i), keyFor(i), value[:0]); err == nil {
				continue
			}

			if i%10 < acquired {
				acquire(t, e, i, value)
			} else {
				mustSet(t, e, slotFor(i), keyFor(i), value, c.in(oneDay))
			}
		}

		return 100 * float64(e.Stats().Hits) / requests
	}

	plain := hitRatio(0)
	for _, tenths := range []int{1, 3, 10} {
		if got := hitRatio(tenths); got < plain-plain/shelterPart-0.1 {
			t.Errorf("with %d tenths acquired the hit ratio is %.1f, without any %.1f", tenths, got, plain)
		}
	}
}
