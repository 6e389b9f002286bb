package engine

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// verifyAboveLimit first raises the limit, since verifyAll expects the arena to be within it.
func verifyAboveLimit(t *testing.T, e *Engine) {
	t.Helper()
	if err := e.SetMaxBytes(e.arena.Touched() * 9 / 8); err != nil {
		t.Fatal(err)
	}
	verifyAll(t, e)
}

func TestRemovalsFailedOnceTheOverdraftWasUsed(t *testing.T) {
	slowUnderRace(t)
	for where, dir := range fileDirs(t) {
		for _, size := range []int{500, 9000} {
			o := warmCompressing()
			o.Policy = "noeviction"
			e := reopen(t, filepath.Join(dir, "arena"), o)
			n := fillRows(e, TypeHash, func(i int) []byte { return rowOf('r', i, size) })
			worse := func(i int) []byte { return append(rowOf('r', i, size)[:size/2], make([]byte, size/2-1)...) }

			for i := range n {
				putRow(e, i, TypeHash, worse(i))
			}
			if used := e.used.Load(); used+rowMemory > o.MaxBytes {
				t.Errorf("%s: writes that are no removals have taken %d bytes", where, used)
			}

			for i := range n {
				if err := removeFromRow(e, i, worse(i)); err != nil {
					t.Fatalf("%s: key %d of %d: %v", where, i, n, err)
				}
			}
			if err := putRow(e, n, TypeString, row(n)); !errors.Is(err, errs.ErrNoMemory) {
				t.Errorf("%s: a new key above the limit: %v", where, err)
			}
			if got := countRows(t, e, n, worse); got != n {
				t.Errorf("%s: %d of %d entries are left", where, got, n)
			}

			verifyAboveLimit(t, e)
			e.CloseWith(CloseOptions{Discard: true})
		}
	}
}

func TestRemovingAFieldFromEveryRowPassedTheLimit(t *testing.T) {
	slowUnderRace(t)
	for _, policy := range []string{"noeviction", "volatile-lru"} {
		o := compressing(4 << 20)
		o.Policy = policy
		e, _ := newTest(t, o)
		n := fillRows(e, TypeHash, row)

		// Each is shorter now, and takes eight bytes more.
		rest := func(i int) []byte { return append(row(i)[:390], bytes.Repeat([]byte("x"), 108)...) }
		for i := range n {
			if err := removeFromRow(e, i, rest(i)); err != nil {
				t.Fatalf("%s: key %d of %d: %v", policy, i, n, err)
			}
			if used := e.used.Load(); used+rowMemory > o.MaxBytes {
				t.Fatalf("%s: %d bytes are used after key %d of %d", policy, used, i, n)
			}
		}

		if got := countRows(t, e, n, rest); got != n {
			t.Errorf("%s: %d of %d entries are left", policy, got, n)
		}
		verifyAll(t, e)
	}
}

func TestHolesOfRepeatedRemovalsPassedTheLimit(t *testing.T) {
	slowUnderRace(t)
	o := compressing(4 << 20)
	o.Policy = "noeviction"
	e, _ := newTest(t, o)
	n := fillRows(e, TypeHash, row)

	// Some rows shrink in their place and others move, so that their total stays the same.
	random := rand.New(rand.NewPCG(1, 0))
	values := make([][]byte, n)
	for round := range 8 {
		for _, i := range random.Perm(n) {
			own := 60 + random.IntN(80)
			values[i] = append(row(i)[:450-round-own], bytes.Repeat([]byte("x"), own)...)
			if err := removeFromRow(e, i, values[i]); err != nil {
				t.Fatal(err)
			}
			if used := e.used.Load(); used+rowMemory > o.MaxBytes {
				t.Fatalf("%d bytes are used in round %d", used, round)
			}
		}
	}

	if got := countRows(t, e, n, func(i int) []byte { return values[i] }); got != n {
		t.Errorf("%d of %d entries are left", got, n)
	}
	verifyAll(t, e)
}

func TestRollbackFailedAboveALoweredLimit(t *testing.T) {
	o := compressing(1 << 20)
	o.Policy = "noeviction"
	e, _ := newTest(t, o)
	const n = 4000
	for i := range n {
		mustSet(t, e, 7, keyFor(i), row(i), 0)
		compressAll(e)
	}
	if err := e.SetMaxBytes(o.MaxBytes / 2); err != nil {
		t.Fatal(err)
	}

	tx := e.LockAny(7)
	undo := e.NewUndo(tx, nil)
	for i := 0; i < n; i += 3 {
		undo.Save(keyFor(i)) // a script deletes even if this finds no room
		tx.Delete(keyFor(i))
	}
	if !undo.Rollback() {
		t.Error("the rollback is incomplete")
	}
	for i := range n {
		if it, _ := tx.Peek(keyFor(i)); !bytes.Equal(it.Value, row(i)) {
			t.Errorf("key %d has %q", i, it.Value)
			break
		}
	}
	tx.Unlock()
	verifyAboveLimit(t, e)
}
