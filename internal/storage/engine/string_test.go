package engine

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// editAtRandom overwrites or extends a string, and returns what it must be afterwards.
func editAtRandom(t *testing.T, random *rand.Rand, tx *Txn, key, was []byte) []byte {
	var x String
	if !tx.FindString(&x, key, false) {
		was = nil // it was evicted
	}

	from := random.IntN(len(was) + 1)
	if !bytes.Equal(x.AppendTo(nil, from, len(was)+9), was[from:]) {
		t.Fatalf("%s differs from byte %d on", key, from)
	}

	if random.IntN(2) == 0 {
		from = len(was) + random.IntN(1<<random.IntN(17))
	}
	data := bytes.Repeat([]byte{byte(1 + random.IntN(255))}, random.IntN(1<<random.IntN(14)))
	now := make([]byte, max(len(was), from+len(data)))
	copy(now, was)
	copy(now[from:], data)

	x.MayPage = random.IntN(4) == 0 && len(now) < 2*DefaultMaxValue
	x.Edit(len(now))
	x.WriteAt(data, from)
	switch err := x.Commit(); {
	case errors.Is(err, errs.ErrTooLarge) && len(now) > DefaultMaxValue:
		return was
	case errors.Is(err, errs.ErrNoMemory) && len(now) > DefaultMaxValue && tx.s.e.allowed() < 1<<20:
		return was
	case err != nil:
		t.Fatal(err)
	}

	return now
}

func TestEditsOfStringsThroughRollbacksEvictionsAndRestarts(t *testing.T) {
	const keys = 8

	for _, memory := range []int64{600 << 10, 8 << 20} {
		random := rand.New(rand.NewPCG(7, uint64(memory)))
		o := Options{MaxBytes: memory, Shards: 1, Seed: 1, File: filepath.Join(t.TempDir(), "arena")}
		e, _ := newTest(t, o)
		values := map[int][]byte{}

		for round := range scale(600) {
			tx := e.LockAny(0)
			before := maps.Clone(values)
			undo := e.NewUndo(tx, nil)
			for range random.IntN(12) {
				i := random.IntN(keys)
				values[i] = changeAtRandom(t, random, undo, keyFor(i), values[i])
			}

			if random.IntN(2) == 0 {
				undo.Commit()
			} else if undo.Rollback() {
				values = before
			} else {
				t.Fatalf("round %d was not undone", round)
			}

			for i, want := range values {
				it, found := tx.Peek(keyFor(i))
				if (found || memory > keys*DefaultMaxValue) && !bytes.Equal(it.Value, want) {
					t.Fatalf("round %d: key %d has %d bytes that differ from the %d expected", round, i, it.Size, len(want))
				}
			}
			tx.Unlock()

			if round%25 == 24 {
				verifyAll(t, e)
				e.Close()
				o.Shards = 1 + round/50%2 // every second file is converted
				e, _ = newTest(t, o)
			}
		}
	}
}

// changeAtRandom is editAtRandom, or another command of a script.
func changeAtRandom(t *testing.T, random *rand.Rand, undo *Undo, key, was []byte) []byte {
	tx := undo.t
	kind := random.IntN(40)
	if err := undo.save(key, kind != 0); err != nil {
		t.Fatal(err)
	}

	switch kind {
	case 0:
		if err := tx.Set(key, key, 0); err != nil {
			t.Fatal(err)
		}
		return key
	case 1:
		tx.SetDeadline(key, 1)
		return nil
	case 2, 3, 4:
		tx.Renew(key, int64(kind%2)*oneDay)
		return was
	}

	return editAtRandom(t, random, tx, key, was)
}

func TestAnUndoLogCopiesALongStringOnlyAfterManyEdits(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 4 << 20})
	key := []byte("bitmap")
	value := make([]byte, 200_000)
	mustSet(t, e, 0, key, value, 0)

	tx := e.LockAny(0)
	defer tx.Unlock()

	undo := e.NewUndo(tx, nil)
	for i := range 3 * maxPatched / patchBytes {
		if err := undo.SaveForEdit(key); err != nil {
			t.Fatal(err)
		}

		var x String
		tx.FindString(&x, key, false)
		x.Edit(x.Size)
		x.WriteAt([]byte{byte(i)}, i/2)
		if err := x.Commit(); err != nil || undo.size > undoFree || (i < 20 && undo.size > 2000) {
			t.Fatalf("edit %d: the log has %d bytes, %v", i, undo.size, err)
		}
	}

	if !undo.Rollback() || !bytes.Equal(tx.AppendValue(nil, key), value) {
		t.Error("the edits were not undone")
	}
}

func TestAnEditIsReportedLikeAWholeWrite(t *testing.T) {
	key := keyOfListeners(4)

	for _, audited := range []bool{false, true} {
		heardOf := func(write func(*Txn, *String) error) string {
			a := newListeners(t)
			if !audited {
				a.e.Audit(nil)
			}

			tx := a.lock()
			tx.Edits(true) // as for each command that changes a part of a value
			var x String
			tx.FindString(&x, key, false)
			err := write(tx, &x)
			tx.Unlock()
			if err != nil {
				t.Fatal(err)
			}
			entries := a.gather()
			return fmt.Sprint(a.heard, a.order, a.e.Stats().Sets, entries)
		}

		whole := heardOf(func(tx *Txn, x *String) error {
			return tx.Set(key, x.AppendTo([]byte("x"), 1, x.Size), x.Deadline)
		})
		part := heardOf(func(_ *Txn, x *String) error {
			x.Edit(x.Size)
			x.WriteAt([]byte("x"), 0)
			return x.Commit()
		})
		if part != whole {
			t.Errorf("audited %v:\n%.400s\nwant\n%.400s", audited, part, whole)
		}
	}
}
