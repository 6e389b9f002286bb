package engine

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

// editPacked replaces bytes of a list that must be as it was, unless it has gone. It returns the new value.
func editPacked(t *testing.T, e *Engine, key, was []byte, from, to int, ins []byte) (now []byte, inPlace bool) {
	t.Helper()
	tx, _ := e.Lock(0)
	defer tx.Unlock()

	var p Pages
	value, found := tx.Find(&p, key, false)
	if found && !bytes.Equal(value, was) {
		t.Fatalf("%q has %d bytes, which are not the %d that were stored", key, len(value), len(was))
	}

	now = slices.Concat(was[:from], ins, was[to:])
	if p.Edit(nil, from, to, ins) {
		return now, true
	}
	if err := p.Store(TypeList, now); err != nil {
		t.Fatal(err)
	}
	return now, false
}

func TestAGrowingListWasCopiedForEachItem(t *testing.T) {
	e, _ := newTest(t, Options{})
	values := make([][]byte, 10)
	moves := 0

	const pushes = 5000
	for i := range pushes {
		k := i % len(values)
		var inPlace bool
		values[k], inPlace = editPacked(t, e, keyFor(k), values[k], 0, 0, []byte("1234567"))
		if !inPlace {
			moves++
		}
	}

	if moves > pushes/5 {
		t.Errorf("%d of %d pushes have moved their record", moves, pushes)
	}
}

func TestEditsInPlaceBetweenStepsOfCompactionAndEviction(t *testing.T) {
	slowUnderRace(t)
	r := rand.New(rand.NewPCG(5, 6))
	e, _ := newTest(t, Options{MaxBytes: 256 << 10, MaxValue: 8 << 10})
	values := make([][]byte, 300)

	for i := range 30_000 {
		k := r.IntN(len(values))
		from := r.IntN(len(values[k]) + 1)
		to := min(from+r.IntN(40), len(values[k]))
		values[k], _ = editPacked(t, e, keyFor(k), values[k], from, to, bytes.Repeat([]byte{byte(i)}, r.IntN(60)))

		if i%20 == 0 {
			s := &e.shards[0]
			s.mu.Lock()
			if s.compactionDue(100) {
				s.compactSome(2, 3)
			}
			s.unlock()
		}
		if i%200 == 0 {
			verifyAll(t, e)
		}
	}
}

func TestACompressedCollectionIsNotEditedInPlace(t *testing.T) {
	e, _ := newTest(t, compressing(1<<20))
	i := firstCompressed(t, e, fillRows(e, TypeHash, row)/2)
	tx := e.LockAny(slotFor(i))
	defer tx.Unlock()

	var p Pages
	if _, found := tx.Find(&p, keyFor(i), false); !found || p.Edit(nil, 0, 1, []byte("x")) {
		t.Errorf("found is %v, or its compressed bytes were edited", found)
	}
}
