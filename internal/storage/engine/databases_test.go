package engine

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

func putIn(t *testing.T, e *Engine, db DB, i int, typ Type, value string) {
	t.Helper()
	tx := e.LockAny(slotFor(i))
	defer tx.Unlock()
	tx.Select(db)
	if err := tx.Put(keyFor(i), typ, []byte(value), 0); err != nil {
		t.Fatal(err)
	}
}

func wantIn(t *testing.T, e *Engine, db DB, i int, want string) {
	t.Helper()
	got, _, err := e.GetIn(db, slotFor(i), keyFor(i), nil)
	if string(got) != want || (want == "") != errors.Is(err, errs.ErrNotFound) {
		t.Fatalf("key %d of database %d is %q (%v), want %q", i, db, got, err, want)
	}
}

func swapDB(e *Engine, a, b DB) {
	span := e.NewSpan(func([]byte) uint16 { return 0 })
	span.AddAll()
	tx, _, _ := span.Lock(func() bool { return true })
	tx.SwapDB(a, b)
	tx.Unlock()
}

func TestStringsOfDatabaseZeroPayNothing(t *testing.T) {
	e, _ := newTest(t, Options{})
	putIn(t, e, 0, 1, TypeString, "four")
	putIn(t, e, 0, 2, TypeHash, "four")
	putIn(t, e, 9, 3, TypeString, "four")
	plain := int64(Overhead + len(keyFor(1)) + len("four"))
	extended := plain + int64(e.arena.Pad(extBytes))
	for i, want := range map[int]int64{1: plain, 2: extended, 3: extended} {
		if got := e.SlotStats(slotFor(i)).Bytes; got != want {
			t.Errorf("key %d takes %d bytes, want %d", i, got, want)
		}
	}
}

// One key in every database: some of them share a bucket and a tag of the index.
func TestDatabasesNeverAnswerForEachOther(t *testing.T) {
	e, _ := newTest(t, Options{Shards: 1})
	for db := DB(0); db < 1024; db += 2 {
		putIn(t, e, db, 1, TypeString, db.String())
	}
	for db := DB(0); db < 1024; db += 2 {
		wantIn(t, e, db, 1, db.String())
		wantIn(t, e, db+1, 1, "")
	}
	verifyAll(t, e)
}

func TestScanOfASparseDatabase(t *testing.T) {
	e, _ := newTest(t, Options{})
	var want, got []string
	for i := range 20_000 {
		putIn(t, e, 0, i%2+i/2*Slots, TypeString, "v") // two slots
		if i%1000 == 0 {
			putIn(t, e, 3, i/2*Slots, TypeString, "v")
			want = append(want, string(keyFor(i/2*Slots)))
		}
	}
	pages := 0
	for cursor := uint64(0); pages == 0 || cursor != 0; pages++ {
		cursor = e.Keyspace(nil).In(3).Scan(cursor, 10, func(key []byte, _ Item) { got = append(got, string(key)) })
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) || pages > 100 {
		t.Errorf("%d pages had %q, want %q", pages, got, want)
	}
}

func TestRollbackRestoresTypeAndDatabase(t *testing.T) {
	e, _ := newTest(t, Options{})
	putIn(t, e, 2, 1, TypeSet, "members")
	putIn(t, e, 0, 1, TypeString, "zero")
	tx := e.LockAny(slotFor(1))
	undo := e.NewUndo(tx, nil)
	for _, db := range []DB{2, 0, 5} {
		tx.Select(db)
		if err := errors.Join(undo.Save(keyFor(1)), tx.Set(keyFor(1), []byte("members"), 0)); err != nil {
			t.Fatal(err)
		}
	}
	if !undo.Rollback() || tx.DB() != 5 {
		t.Errorf("the rollback failed, or left database %d selected", tx.DB())
	}
	tx.Select(2)
	if it, _ := tx.Peek(keyFor(1)); it.Type != TypeSet {
		t.Errorf("the set came back as %+v", it)
	}
	tx.Unlock()
	wantIn(t, e, 0, 1, "zero")
	wantIn(t, e, 5, 1, "")
}

func TestWarmFileKeepsTypesDatabasesAndSwaps(t *testing.T) {
	for _, limit := range []int64{4 << 20, 64 << 20} { // as it is, and converted
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			o := Options{MaxBytes: 4 << 20, File: filepath.Join(t.TempDir(), "arena")}
			e, _ := newTest(t, o)
			for i := range 300 {
				putIn(t, e, DB(i%3), i, TypeString, fmt.Sprint("was in ", i%3))
			}
			putIn(t, e, 7, 0, TypeList, string(make([]byte, 100_000)))
			swapDB(e, 0, 1)
			swapDB(e, 1, 2)
			if err := e.Close(); err != nil {
				t.Fatal(err)
			}
			o.MaxBytes = limit
			e, _ = newTest(t, o)
			for i := range 300 {
				wantIn(t, e, DB((i+2)%3), i, fmt.Sprint("was in ", i%3))
			}
			if _, _, err := e.GetIn(7, slotFor(0), keyFor(0), nil); !errors.Is(err, errs.ErrWrongType) {
				t.Errorf("the list is read with %v", err)
			}
			if got, want := e.Databases(), []DBStats{{0, 100, 0}, {1, 100, 0}, {2, 100, 0}, {7, 1, 0}}; !slices.Equal(got, want) {
				t.Errorf("databases are %v, want %v", got, want)
			}
			mustSet(t, e, slotFor(1), keyFor(1), []byte("new"), 0)
			wantIn(t, e, 0, 1, "new")
			verifyAll(t, e)
		})
	}
}

// Going back to an earlier release must keep the strings of database 0.
func TestWarmFileHasVersionOneWithoutExtendedRecords(t *testing.T) {
	for _, flush := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "arena")
		e, _ := newTest(t, Options{MaxBytes: 4 << 20, File: path})
		putIn(t, e, 0, 1, TypeString, "v")
		putIn(t, e, 1, 1, TypeString, "v")
		want := uint32(fileVersion)
		if flush {
			e.Keyspace(nil).In(1).FlushDB()
			want = plainVersion
		}
		if err := e.Close(); err != nil {
			t.Fatal(err)
		}
		file, err := openArenaFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if h, err := file.header(); errors.Join(err, file.Close()) != nil || h.Version != want {
			t.Errorf("flushed %v: version %d (%v), want %d", flush, h.Version, err, want)
		}
	}
}
