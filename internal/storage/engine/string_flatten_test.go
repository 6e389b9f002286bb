package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

func TestOnePagedStringEmptiesANodeInARollback(t *testing.T) {
	slowUnderRace(t)
	sizes := []int{longString, 20_000, 375_001, 1 << 20}
	content := make([]byte, 1<<20)
	rand.NewChaCha8([32]byte{}).Read(content)

	for where, dir := range fileDirs(t) {
		o := Options{MaxBytes: 4 << 20, MaxValue: 1 << 20, Policy: "noeviction", File: filepath.Join(dir, "arena")}
		e, clock := newTest(t, o)
		o.Now = clock.now
		deadlines := []int64{0, clock.in(60_000)}
		for i, size := range sizes {
			hold(e, slotFor(i), func(tx *Txn) {
				if err := tx.SetPaged(keyFor(i), content[:size], deadlines[i%2]); err != nil {
					t.Fatal(err)
				}
			})
		}

		keys := len(sizes)
		for e.Set(slotFor(keys), keyFor(keys), content[:200], 0) == nil { // leaves no room for a second form
			keys++
		}
		mustClose(t, e)

		file, err := os.ReadFile(o.File)
		if err != nil {
			t.Fatal(err)
		}
		var h fileHeader
		if err := h.decode(file); err != nil || h.Version > fileVersion {
			t.Errorf("%s: the file has version %d: %v", where, h.Version, err)
		}

		e = reopen(t, o.File, o)
		verifyAll(t, e)
		if found := e.Attachment(); found.Entries != int64(keys) {
			t.Errorf("%s: want %d entries: %+v", where, keys, found)
		}
		for i, size := range sizes {
			hold(e, slotFor(i), func(tx *Txn) {
				it, _ := tx.Get(keyFor(i))
				if !bytes.Equal(it.Value, content[:size]) || it.Deadline != deadlines[i%2] {
					t.Errorf("%s: a string of %d bytes has %d, and the deadline %d", where, size, len(it.Value), it.Deadline)
				}
			})
		}
	}
}

func TestAFlattenedBitmapOutlastsALowerMaxValue(t *testing.T) {
	slowUnderRace(t)
	const db = 3
	content := make([]byte, 375_001)
	rand.NewChaCha8([32]byte{}).Read(content)

	for where, dir := range fileDirs(t) {
		for _, limit := range []int64{4 << 20, 16 << 20} { // as it is, and converted
			t.Run(fmt.Sprint(where, "/", limit), func(t *testing.T) {
				path := filepath.Join(dir, fmt.Sprint(limit))
				clock := newClock()
				deadline := clock.in(60_000)
				o := Options{Now: clock.now, MaxBytes: 4 << 20, MaxValue: 1 << 20, Policy: "noeviction"}

				e := reopen(t, path, o)
				hold(e, slotFor(0), func(tx *Txn) {
					tx.Select(db)
					if err := tx.SetPaged(keyFor(0), content, deadline); err != nil {
						t.Fatal(err)
					}
				})
				mustSet(t, e, slotFor(0), keyFor(0), content, 0) // the control never had pages
				keys := 1
				for e.Set(slotFor(keys), keyFor(keys), content[:200], 0) == nil {
					keys++
				}
				mustClose(t, e)

				o.MaxBytes = limit
				o.MaxValue = DefaultMaxValue
				e = reopen(t, path, o)
				verifyAll(t, e)
				if a := e.Attachment(); a.Entries != int64(keys+1) || a.TooLarge+a.NoRoom != 0 {
					t.Errorf("want %d entries, and none dropped: %+v", keys+1, a)
				}
				hold(e, slotFor(0), func(tx *Txn) {
					tx.Select(db)
					if it, _ := tx.Get(keyFor(0)); !bytes.Equal(it.Value, content) || it.Deadline != deadline {
						t.Errorf("the bitmap has %d bytes, pages: %v, deadline %d", len(it.Value), it.Paged, it.Deadline)
					}
				})
			})
		}
	}
}
