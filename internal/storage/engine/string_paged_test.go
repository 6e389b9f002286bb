package engine

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// writeBytes edits a string that may get pages.
func writeBytes(tx *Txn, key, data []byte, off int) error {
	var x String
	tx.FindString(&x, key, false)
	x.MayPage = true
	x.Edit(max(x.Size, off+len(data)))
	x.WriteAt(data, off)

	return x.Commit()
}

// stringCopy is one string with its replica.
type stringCopy struct {
	owner, replica *Engine
	key            []byte
	have           Cursor
	unfinished     bool
}

func newStringCopy(t testing.TB, size int) *stringCopy {
	c := &stringCopy{key: keyFor(0)}
	c.owner, _ = newTest(t, Options{Shards: 1})
	c.replica, _ = newTest(t, Options{Shards: 1})
	c.replica.SetServing(0, false)
	c.replica.SetReplica(0, true)

	followAll(c.owner)
	hold(c.owner, 0, func(tx *Txn) { c.write(t, tx, []byte{1}, size-1) })

	return c
}

func (c *stringCopy) write(t testing.TB, tx *Txn, data []byte, off int) {
	if err := writeBytes(tx, c.key, data, off); err != nil {
		t.Fatal(err)
	}
}

// send passes on one part as package replica does, and checks the copy.
func (c *stringCopy) send(t testing.TB, most int) []byte {
	var part Part
	var want []byte
	hold(c.owner, 0, func(tx *Txn) {
		if c.unfinished {
			part, _ = tx.Part(c.key, c.have, most)
		} else {
			part, _ = tx.Update(c.key, c.have, most)
		}
		want = tx.AppendValue(nil, c.key)
	})
	c.have = part.Next
	c.unfinished = !part.Last

	hold(c.replica, 0, func(tx *Txn) {
		err := tx.SetReplicaPart(c.key, TypeString, part.Bytes, 0, nil)
		if it, found := tx.Peek(c.key); err != nil || found != part.Last || (found && !bytes.Equal(it.Value, want)) {
			t.Errorf("last %v: the copy has %d bytes, which differ from the %d expected: %v", part.Last, it.Size, len(want), err)
		}
	})

	return part.Bytes
}

func TestAReplicaOfAStringFollowsAnyEdits(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 9))
	c := newStringCopy(t, longString)

	for round := 0; round < scale(1000) && !t.Failed(); round++ {
		hold(c.owner, 0, func(tx *Txn) {
			undo := c.owner.NewUndo(tx, nil)
			if err := undo.SaveForEdit(c.key); err != nil {
				t.Error(err)
			}

			for range random.IntN(1 << random.IntN(9)) {
				size, _ := tx.Size(c.key)
				off := random.IntN(size)
				if random.IntN(80) == 0 {
					off = size + random.IntN(1<<random.IntN(12))
				}
				c.write(t, tx, bytes.Repeat([]byte{byte(random.Int())}, random.IntN(1<<random.IntN(12))), off)
			}

			if random.IntN(8) == 0 {
				undo.Rollback()
			} else {
				undo.Commit()
			}
		})

		if random.IntN(3) > 0 {
			c.send(t, 1<<(12+random.IntN(10)))
		}
	}

	verifyAll(t, c.owner)
	verifyAll(t, c.replica)
}

func TestAReplicaIsNotSentAWholeStringForABitOrADeadline(t *testing.T) {
	const size, bits = 200_000, 14
	c := newStringCopy(t, size)
	c.send(t, PartBytes)

	hold(c.owner, 0, func(tx *Txn) {
		for i := range bits {
			c.write(t, tx, []byte{1}, i*size/bits)
		}
	})
	if n := len(c.send(t, PartBytes)); n > 25*bits {
		t.Errorf("%d bytes are sent for %d bits", n, bits)
	}

	mustSet(t, c.owner, 0, c.key, bytes.Repeat([]byte("page"), size/4), c.owner.Now()+oneDay)
	for i, most := range []int{PartBytes, 30, 30} {
		hold(c.owner, 0, func(tx *Txn) { tx.Renew(c.key, int64(i%2)*(tx.Now()+oneDay)) })
		if n := len(c.send(t, PartBytes)); n > most {
			t.Errorf("%d bytes are sent for deadline %d", n, i)
		}
	}
}

func FuzzPatches(f *testing.F) {
	c := newStringCopy(f, longString)
	whole := c.send(f, PartBytes)
	head := partHead{before: c.have.Version, after: c.have, size: longString + 3, last: true, patches: true}

	patches := appendPartPage(appendPartPage(nil, 1000, []byte("inside")), longString, []byte("end"))
	for n := range len(patches) + 1 {
		f.Add(patches[:n])
	}

	f.Fuzz(func(t *testing.T, patches []byte) {
		hold(c.replica, 0, func(tx *Txn) {
			err := errors.Join(
				tx.SetReplicaPart(c.key, TypeString, whole, 0, nil),
				tx.SetReplicaPart(c.key, TypeString, append(head.append(nil), patches...), 0, nil))

			var x String
			found := tx.FindString(&x, c.key, false)
			if found != (err == nil) || len(x.AppendTo(nil, 0, x.Size)) != x.Size {
				t.Errorf("found %v with %d bytes after %v", found, x.Size, err)
			}
		})
		verifyAll(t, c.replica)
	})
}

func TestAStringThatCannotGrowStaysAsItWas(t *testing.T) {
	for _, policy := range []string{"noeviction", "s3fifo"} {
		for _, size := range []int{100, 100_000, 300_000} {
			e, _ := newTest(t, Options{MaxBytes: 4 << 20, Shards: 1, Policy: policy})
			for i := range 30 {
				mustSet(t, e, 0, keyFor(i+1), make([]byte, 100_000), 0)
			}

			beyond := map[string]int{"noeviction": 1500 << 10, "s3fifo": 3 << 20}[policy]
			want := bytes.Repeat([]byte("v"), size)
			hold(e, 0, func(tx *Txn) {
				err := errors.Join(writeBytes(tx, keyFor(0), want, 0), writeBytes(tx, keyFor(0), []byte{1}, beyond))
				if !errors.Is(err, errs.ErrNoMemory) || !bytes.Equal(tx.AppendValue(nil, keyFor(0)), want) {
					t.Errorf("%s, %d bytes: %v", policy, size, err)
				}
			})

			if evicted := e.Stats().Evicted; evicted > 0 {
				t.Errorf("%s: the refused write has evicted %d keys", policy, evicted)
			}
			verifyAll(t, e)
		}
	}
}

func TestNoEarlierReleaseOpensAWarmFileWithAPagedString(t *testing.T) {
	path := filepath.Join(t.TempDir(), "arena")
	e, _ := newTest(t, Options{MaxBytes: 4 << 20, File: path})
	hold(e, 0, func(tx *Txn) {
		if err := writeBytes(tx, keyFor(0), []byte{1}, DefaultMaxValue); err != nil {
			t.Error(err)
		}
	})
	mustClose(t, e)

	file, err := openArenaFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if h, err := file.header(); errors.Join(err, file.Close()) != nil || h.Version <= 2 {
		t.Errorf("version %d, %v", h.Version, err)
	}
}
