package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
)

func TestABitmapOutlastsALowerMaxValue(t *testing.T) {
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
