package engine

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

const (
	minute     = 60_000
	ninetyDays = 90 * 24 * 60 * minute
)

// fillUp stores values of a size without a deadline, from key number from on, until none fits. It returns the next number.
func fillUp(t *testing.T, e *Engine, from, size int) (end int) {
	t.Helper()
	value := make([]byte, size)

	// Other shards may still have room in their open segments. Numbers that are refused stay without a key.
	for refused := 0; refused < 200; from++ {
		switch err := e.Set(slotFor(from), keyFor(from), value, 0); {
		case err == nil:
			refused = 0
		case errors.Is(err, errs.ErrNoMemory):
			refused++
		default:
			t.Fatal(err)
		}
	}

	return from
}

// giveDeadlines tries that for the keys below a number in random order, and counts those that take it and that are refused.
func giveDeadlines(t *testing.T, e *Engine, keys int, deadline int64) (given, refused int) {
	t.Helper()

	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(keys) {
		tx := e.LockAny(slotFor(i))
		done := tx.SetDeadline(keyFor(i), deadline)
		stat, found := tx.Glance(keyFor(i))
		tx.Unlock()

		switch {
		case found && done != (stat.Deadline == deadline):
			t.Fatalf("key %d has the deadline %d, and SetDeadline to %d has said %v", i, stat.Deadline, deadline, done)
		case done:
			given++
		case found:
			refused++
		}
	}

	return given, refused
}

// useUpReserve needs an engine that is full of tiny keys below a number, which grow by more than the reserve.
func useUpReserve(t *testing.T, e *Engine, keys int) {
	t.Helper()
	if _, refused := giveDeadlines(t, e, keys, e.Now()+ninetyDays); refused == 0 {
		t.Fatal("all keys have got their deadline, want the reserve to be used up")
	}
}

func TestEveryKeyOfAFullEngineCanGetADeadline(t *testing.T) {
	for _, size := range []int{300, 1000, 3000, 20_000, 200_000} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			e, c := newTest(t, Options{MaxBytes: 16 << 20, Shards: 8, Policy: "noeviction"})
			keys := fillUp(t, e, 0, size)

			if given, refused := giveDeadlines(t, e, keys, c.in(minute)); refused > 0 {
				t.Errorf("%d keys are refused a deadline and %d get one, want all to get it", refused, given)
			}
			if used := e.used.Load(); used > e.MaxBytes() {
				t.Errorf("%d bytes are used, want the limit of %d at most", used, e.MaxBytes())
			}
			verifyAll(t, e)

			c.add(minute + 1)
			mustSet(t, e, 1, []byte("new"), make([]byte, size), 0)
		})
	}
}

func TestReserveIsBoundedAndComesBack(t *testing.T) {
	e, c := newTest(t, Options{MaxBytes: 2 << 20, Shards: 4, Policy: "noeviction"})
	keys := fillUp(t, e, 0, 4)

	given, refused := giveDeadlines(t, e, keys, c.in(minute))
	if least := int(reserveSize(e.MaxBytes()) / 4 / 2); given < least || refused == 0 || e.used.Load() > e.MaxBytes() {
		t.Errorf("%d keys get a deadline and %d none, with %d bytes used; want at least %d, some refusals, and the limit to hold",
			given, refused, e.used.Load(), least)
	}
	verifyAll(t, e)

	for round := 0; refused > 0; round++ {
		if round == 10 {
			t.Fatalf("%d keys are still refused, want those that expire to make room for them", refused)
		}

		c.add(minute + 1)
		_, refused = giveDeadlines(t, e, keys, c.in(minute))
	}
}

// A limiter sends INCR and then EXPIRE. Each counter that it can create must get its TTL.
func TestOrdinaryWritesCannotUseUpTheReserve(t *testing.T) {
	e, c := newTest(t, Options{MaxBytes: 4 << 20, Shards: 4, Policy: "noeviction"})

	for i := range 200_000 {
		tx := e.LockAny(slotFor(i))
		if tx.Set(keyFor(i), []byte("1"), 0) == nil && !tx.SetDeadline(keyFor(i), c.in(minute)) {
			t.Fatalf("counter %d was created, and is refused its deadline", i)
		}
		tx.Unlock()
	}

	if !e.Full() {
		t.Error("the engine has room left, want it full")
	}
}

func TestDeadlineThatNeedsNoMoreBytesNeverFails(t *testing.T) {
	e, c := newTest(t, Options{MaxBytes: 4 << 20, Shards: 4, Policy: "noeviction"})
	type entry struct {
		db    DB
		typ   Type
		value []byte
	}
	entries := map[string]entry{
		"string":     {0, TypeString, []byte("value")},
		"empty":      {0, TypeString, nil},
		"database":   {3, TypeString, []byte("value")},
		"collection": {0, TypeHash, []byte("fields")},
		"chain":      {0, TypeString, bytes.Repeat([]byte("long"), 50_000)},
	}

	tx := e.LockAny(1)
	for key, en := range entries {
		tx.Select(en.db)
		if err := tx.Put([]byte(key), en.typ, en.value, c.in(ninetyDays)); err != nil {
			t.Fatal(err)
		}
	}
	tx.Unlock()
	useUpReserve(t, e, fillUp(t, e, 0, 4))

	for _, deadline := range []int64{c.in(2 * ninetyDays), c.in(minute), c.in(2 * minute), 0} {
		tx := e.LockAny(1)
		for key, en := range entries {
			tx.Select(en.db)
			done := tx.SetDeadline([]byte(key), deadline)
			if it, _ := tx.Peek([]byte(key)); !done || it.Deadline != deadline || it.Type != en.typ || !bytes.Equal(it.Value, en.value) {
				t.Errorf("%s: done is %v, the deadline %d and the value %.20q; want the deadline %d and the same entry", key, done, it.Deadline, it.Value, deadline)
			}
		}
		tx.Unlock()
		verifyAll(t, e)
	}
}

func TestReserveIsThereForAnEngineThatIsAboveItsCeiling(t *testing.T) {
	for name, overfill := range map[string]func(*Engine) error{
		"a lowered limit":       func(e *Engine) error { return errors.Join(e.SetPolicy("noeviction"), e.SetMaxBytes(3<<20)) },
		"another policy":        func(e *Engine) error { return e.SetPolicy("noeviction") },
		"nothing to be evicted": func(e *Engine) error { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			e, c := newTest(t, Options{MaxBytes: 4 << 20, Shards: 4, Policy: "volatile-lru"})
			keys := fillUp(t, e, 0, 300)
			if err := overfill(e); err != nil {
				t.Fatal(err)
			}

			if given, refused := giveDeadlines(t, e, keys, c.in(minute)); refused > 0 {
				t.Errorf("%d keys are refused a deadline and %d get one, want all to get it", refused, given)
			}
		})
	}
}

// A volatile policy books no reserve, so it writes the file of a release that had none.
func TestFullFileWithoutAReserveLoadsWholeAndItsKeysGetDeadlines(t *testing.T) {
	for medium, dir := range fileDirs(t) {
		t.Run(medium, func(t *testing.T) {
			c := newClock()
			path := filepath.Join(dir, "entries")
			o := Options{MaxBytes: 4 << 20, Shards: 4, Policy: "volatile-lru", Now: c.now}

			e := reopen(t, path, o)
			keys := fillUp(t, e, 0, 300)
			want := e.Stats().Keys

			o.Policy = "noeviction"
			for _, deadline := range []int64{c.in(minute), c.in(2 * minute)} { // the second file is above the limit
				mustClose(t, e)
				e = reopen(t, path, o)

				if given, _ := giveDeadlines(t, e, keys, deadline); int64(given) != want {
					t.Errorf("%d keys are there and get a deadline, want all %d", given, want)
				}
			}
		})
	}
}

func TestEntriesThatMoveInMayFillTheWholeLimit(t *testing.T) {
	o := Options{MaxBytes: 4 << 20, Shards: 1, Policy: "noeviction"}
	e, c := newTest(t, o)
	e.OpenWindow(0, MaxWindowKeys)

	for i := 0; ; i++ {
		if _, err := e.AddToWindow(0, 0, Arrival{Key: keyFor(i), Value: make([]byte, 300)}); err != nil {
			break
		}
	}
	if used, least := e.used.Load(), o.MaxBytes-reserveSize(o.MaxBytes)/2; used < least || used > o.MaxBytes {
		t.Errorf("%d bytes are used, want between %d and the limit", used, least)
	}

	tx := e.LockAny(0)
	defer tx.Unlock()
	for i := range 1000 {
		if !tx.SetDeadline(keyFor(i), c.in(minute)) {
			t.Fatalf("key %d is refused a deadline, want the reserve to be there all the same", i)
		}
	}
}
