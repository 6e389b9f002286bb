package engine

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// Nobody calls Compress at the receiver, which begins without a dictionary.
func TestArrivalsAreCompressedBeforeTheyDisplace(t *testing.T) {
	slowUnderRace(t)
	for _, policy := range []string{"s3fifo", "noeviction"} {
		o := compressing(2 << 20)
		o.Policy = policy
		giver, _ := newTest(t, o)
		n := fillRows(giver, TypeString, row) * 97 / 100

		taker, _ := newTest(t, o)
		holder, _ := newTest(t, o)
		for i := range n {
			slot := slotFor(i)
			if !taker.Window(slot).Open {
				taker.OpenWindow(slot, 100)
			}
			heat := Heat((n-i)*rank.Levels/(n+1)) << timeBits // the hottest first
			taker.AddToWindow(slot, 0, Arrival{Key: keyFor(i), Value: row(i), Heat: heat})

			holder.SetServing(slot, false)
			holder.SetReplica(slot, true)
			holder.CatchUp(500)
			tx := holder.LockAny(slot)
			tx.SetReplica(keyFor(i), TypeString, row(i), 0)
			tx.Unlock()
		}

		for name, e := range map[string]*Engine{"imports": taker, "copies": holder} {
			if got := countRows(t, e, n, row); got != n {
				t.Errorf("%s: %d of %d %s are there", policy, got, n, name)
			}
			verifyAll(t, e)
		}
	}
}

func TestPeersCannotSendTheCompressedType(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 1 << 20})
	e.OpenWindow(1, 10)
	_, arrived := e.AddToWindow(1, 0, Arrival{Key: keyFor(1), Type: typeCompressed})

	tx := e.LockAny(1)
	defer tx.Unlock()

	_, adopted := tx.Adopt(keyFor(1), typeCompressed, nil, 0, false)
	copied := tx.SetReplica(keyFor(1), typeCompressed, nil, 0)
	for i, err := range []error{arrived, adopted, copied} {
		if !errors.Is(err, errs.ErrWrongType) {
			t.Errorf("way %d: %v", i, err)
		}
	}
}

// mixedRow is a row, or now and then a value for a chain.
func mixedRow(i int) []byte {
	if i%4000 == 50 {
		return rowOf('r', i, 70_000)
	}
	return row(i)
}

// compressedFile returns the bytes of a full engine's warm file, and how many keys were written and kept.
func compressedFile(t *testing.T, o Options, beforeClose func(*Engine)) (file []byte, written, kept int) {
	path := filepath.Join(t.TempDir(), "arena")
	e := reopen(t, path, o)
	written = fillRows(e, TypeString, mixedRow)
	beforeClose(e)
	kept = int(e.Stats().Keys)
	mustClose(t, e)

	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return file, written, kept
}

func openCopy(t *testing.T, dir string, file []byte, o Options) *Engine {
	path := filepath.Join(dir, "arena")
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Fatal(err)
	}
	return reopen(t, path, o)
}

func warmCompressing() Options {
	o := compressing(2 << 20)
	o.Now = newClock().now
	return o
}

func TestWarmFileKeepsCompressedEntries(t *testing.T) {
	slowUnderRace(t)
	var compressed int64
	file, n, kept := compressedFile(t, warmCompressing(), func(e *Engine) { compressed = compressedEntries(e) })
	plain := kept - int(compressed)

	for _, tc := range []struct {
		name        string
		change      func(o *Options)
		least       int
		undecodable int64
	}{
		{"as before", func(*Options) {}, kept, 0},
		{"no rule", func(o *Options) { o.CompressRules = nil }, kept, 0},
		{"half the limit", func(o *Options) { o.MaxBytes /= 2 }, kept * 45 / 100, 0},
		{"no room for the dictionary", func(o *Options) { o.MaxBytes = 3 * rowMemory }, 30, 0},
		{"converted without a rule", func(o *Options) { *o = Options{Now: o.Now, Codec: o.Codec, MaxBytes: 3 << 20} }, kept, 0},
		{"a damaged dictionary", func(o *Options) { o.Codec = rowCodec{refuses: true} }, plain, compressed},
		{"converted without a codec", func(o *Options) { *o = Options{Now: o.Now, MaxBytes: 3 << 20} }, plain, compressed},
	} {
		for where, dir := range fileDirs(t) {
			o := warmCompressing()
			tc.change(&o)
			e := openCopy(t, dir, file, o)

			a := e.Attachment()
			got := countRows(t, e, n, mixedRow)
			if got < tc.least || a.Entries != int64(got) || a.Undecodable != tc.undecodable || (a.UndecodableWhy != "") != (tc.undecodable > 0) {
				t.Errorf("%s, %s: %d entries, want %d; %+v", tc.name, where, got, tc.least, a)
			}
			verifyAll(t, e)
			e.CloseWith(CloseOptions{Discard: true})
		}
	}

	for _, shards := range []int{2, 4} {
		o := warmCompressing()
		o.Shards = shards
		o.MaxValue = 400
		if a := openCopy(t, t.TempDir(), file, o).Attachment(); a.Entries != int64(kept) || a.TooLarge != 0 {
			t.Errorf("want all %d values, although they are above the limit: %+v", kept, a)
		}
	}
}

// A training takes memory, for which a full node evicts.
func TestWarmStartTrainedWithoutNeed(t *testing.T) {
	const driftValues = 512 // by which package training judges a dictionary

	slowUnderRace(t)
	file, n, _ := compressedFile(t, warmCompressing(), func(*Engine) {})
	e := openCopy(t, t.TempDir(), file, warmCompressing())

	for want, form := range []byte("rs") {
		for end := n + 4*driftValues; n < end; n++ {
			putRow(e, n, TypeString, rowOf(form, n, 500))
			compressAll(e)
		}
		if got := e.CompressStats().Trainings; got != int64(want) {
			t.Errorf("%d trainings after rows of form %c, want %d", got, form, want)
		}
	}
}

func TestPlainFileIsCompressedIntoALowerLimit(t *testing.T) {
	slowUnderRace(t)
	o := warmCompressing()
	o.CompressRules = nil
	file, n, kept := compressedFile(t, o, func(*Engine) {})

	o.CompressRules = allKeys
	o.MaxBytes /= 2
	for where, dir := range fileDirs(t) {
		e := openCopy(t, dir, file, o)
		if got := countRows(t, e, n, mixedRow); got != kept {
			t.Errorf("%s: %d of %d entries", where, got, kept)
		}
		verifyAll(t, e)
	}
}

func TestOnlyFilesWithCompressedEntriesHaveTheirVersion(t *testing.T) {
	slowUnderRace(t)
	for want, beforeClose := range map[uint32]func(*Engine){
		latestVersion: func(*Engine) {},
		plainVersion: func(e *Engine) {
			for i := range 20_000 {
				if isCompressed(e, i) {
					e.Delete(slotFor(i), keyFor(i))
				}
			}
		},
	} {
		file, _, kept := compressedFile(t, warmCompressing(), beforeClose)
		var h fileHeader
		if err := h.decode(file); err != nil || h.Version != want || kept == 0 {
			t.Errorf("version %d with %d entries, want %d: %v", h.Version, kept, want, err)
		}
	}
}

func TestDamagedCompressedFileStartsEmpty(t *testing.T) {
	slowUnderRace(t)
	file, _, _ := compressedFile(t, warmCompressing(), func(*Engine) {})

	for part, at := range map[string]int{"record": len(file) / 2, "dictionary": len(file) - 100} {
		file[at] ^= 1
		for where, dir := range fileDirs(t) {
			if a := openCopy(t, dir, file, warmCompressing()).Attachment(); a.Entries != 0 || a.Empty == "" {
				t.Errorf("a damaged %s, %s: %+v", part, where, a)
			}
		}
		file[at] ^= 1
	}
}

// The records are damaged before the checksums are made.
func TestUndecodableRecordIsAMiss(t *testing.T) {
	slowUnderRace(t)
	reads := []func(tx *Txn, key []byte) bool{
		func(tx *Txn, key []byte) bool { return len(tx.AppendValue(nil, key)) > 0 },
		func(tx *Txn, key []byte) bool { return tx.FindString(new(String), key, true) },
		func(tx *Txn, key []byte) bool {
			_, found := tx.Find(new(Pages), key, true)
			return found
		},
		func(tx *Txn, key []byte) (found bool) {
			v := Visitor{Full: func() bool { return false }, Visit: func(name []byte, _ Item, _ Heat) bool {
				found = found || string(name) == string(key)
				return false
			}}
			for p := new(Passes); p.Tier() < Tiers; {
				tx.Advance(p, &v)
			}
			return found
		},
	}

	var damaged []int
	file, n, kept := compressedFile(t, warmCompressing(), func(e *Engine) {
		for j := range len(reads) + 2 {
			i := firstCompressed(t, e, 1000*(j+1))
			tx := e.LockAny(slotFor(i))
			_, r := tx.live(keyFor(i))
			_, stored := r.inline()
			_, _, packed := parseCompressed(stored)
			packed[0]++
			tx.Unlock()
			damaged = append(damaged, i)
		}
	})

	e := openCopy(t, t.TempDir(), file, warmCompressing())
	for j, read := range reads {
		tx := e.LockAny(slotFor(damaged[j]))
		if read(tx, keyFor(damaged[j])) {
			t.Errorf("read %d has found a damaged entry", j)
		}
		tx.Unlock()
	}

	i := damaged[len(reads)]
	if _, _, err := e.Get(slotFor(i), keyFor(i), nil); !errors.Is(err, errs.ErrNotFound) {
		t.Errorf("GET: %v", err)
	}
	if got := countRows(t, e, n, mixedRow); got != kept-len(damaged) || e.CompressStats().Damaged != int64(len(damaged)) {
		t.Errorf("%d of %d entries; %+v", got, kept, e.CompressStats())
	}
	verifyAll(t, e)
}
