package engine

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"testing"
	"time"
)

func logged(t *testing.T) (*Engine, *clock) {
	e, c := newTest(t, Options{MaxBytes: 64 << 20})
	e.TrackChanges()
	e.ListChanges(true)
	return e, c
}

func TestWhatCountsAsAChange(t *testing.T) {
	slowUnderRace(t)
	k, absent := []byte("key"), []byte("absent")
	for _, tc := range []struct {
		name    string
		do      func(tx *Txn)
		key     []byte
		written bool
	}{
		{"write", func(tx *Txn) { tx.Set(absent, nil, 0) }, absent, true},
		{"write after a read", func(tx *Txn) {
			tx.Peek(k)
			tx.Set(k, nil, 0)
		}, k, true},
		{"write in place", func(tx *Txn) { tx.Set(k, []byte("new"), 0) }, k, true},
		{"write with a passed deadline", func(tx *Txn) { tx.Set(absent, nil, 1) }, absent, false},
		{"delete", func(tx *Txn) { tx.Delete(k) }, k, false},
		{"delete of an absent key", func(tx *Txn) { tx.Delete(absent) }, absent, false},
		{"new deadline", func(tx *Txn) { tx.SetDeadline(k, tx.Now()+5) }, k, false},
		{"a writing command finds nothing", func(tx *Txn) {
			tx.Writing()
			tx.Peek(absent)
		}, absent, false},
		{"reads", func(tx *Txn) {
			tx.Get(k)
			tx.Get(absent)
		}, nil, false},
		{"handed over", func(tx *Txn) { tx.Invalidate(k) }, nil, false},
	} {
		for _, listing := range []bool{true, false} {
			e, _ := logged(t)
			e.Set(1, k, []byte("old"), 0)
			e.Changes(1, true)
			e.ListChanges(listing)
			tx := e.LockAny(1)
			tc.do(tx)
			tx.Unlock()
			var want Changes
			switch {
			case tc.key == nil:
			case !listing:
				want.Unlisted = e.Now()
			case tc.written:
				want.Keys = []Change{{Fingerprint(tc.key), tc.name != "write after a read", e.Now(), e.Now()}}
			default:
				want.Keys = []Change{{Fingerprint(tc.key), false, e.Now(), 0}}
			}
			if got := e.Changes(1, false); !reflect.DeepEqual(got, want) {
				t.Errorf("%s, listing %v: %+v, want %+v", tc.name, listing, got, want)
			}
		}
	}
}

// A full log keeps what it has, and says that there was more.
func TestChangeLogIsBounded(t *testing.T) {
	e, c := logged(t)
	e.logs.keys.Store(minListed - 1)
	e.Delete(1, []byte("a"))
	c.add(5)
	e.Delete(1, []byte("b"))
	if got := e.Changes(1, false); len(got.Keys) != 1 || got.Unlisted != e.Now() {
		t.Errorf("%+v", got)
	}
	c.add(5)
	e.Delete(1, []byte("a"))
	e.Flush()
	e.TrimChanges(e.Now() + 1)
	if got := e.Changes(1, false); !reflect.DeepEqual(got, Changes{Unlisted: e.Now(), Flushed: e.Now()}) || e.logs.keys.Load() != minListed-1 {
		t.Errorf("after trimming: %+v", got)
	}
}

func TestListingEndsAtItsCount(t *testing.T) {
	e, _ := logged(t)
	e.ListUntil(3)
	for i := range 10 {
		e.Delete(1, fmt.Append(nil, i))
	}
	if got := e.Changes(1, false); len(got.Keys) != 3 || got.Unlisted < e.Now() {
		t.Errorf("%+v", got)
	}
}

// Fading is even within one slot too, and spares what is written anew, not what only gets a TTL.
func TestRemoveOlder(t *testing.T) {
	e, c := logged(t)
	for i := range 5000 {
		e.Set(1, fmt.Append(nil, i), nil, 0)
	}
	c.add(5)
	e.Set(1, []byte("1"), nil, 0)
	tx := e.LockAny(1)
	tx.SetDeadline([]byte("1"), c.in(100))
	tx.SetDeadline([]byte("2"), c.in(100))
	tx.Unlock()
	for i := range 10 {
		if n := e.RemoveOlder(1, 0, e.Now(), float64(i)/10, float64(i+1)/10); n < 350 || n > 650 {
			t.Errorf("part %d has %d entries", i, n)
		}
	}
	if _, _, err := e.Get(1, []byte("1"), nil); err != nil || e.SlotStats(1).Keys != 1 {
		t.Errorf("%d entries are left, %v", e.SlotStats(1).Keys, err)
	}
}

func TestWindowReplacesOnlyWhatIsOlder(t *testing.T) {
	e, _ := logged(t)
	e.Set(1, []byte("before"), nil, 0)
	gen := e.OpenWindow(1, 10)
	e.ReplaceInWindow(1)
	e.Set(1, []byte("after"), nil, 0)
	for key, want := range map[string]AddResult{"before": Added, "after": Touched} {
		if got, _ := e.AddToWindow(1, gen, Arrival{Key: []byte(key), Value: []byte("v")}); got != want {
			t.Errorf("%s: %v", key, got)
		}
	}
}

func BenchmarkChangeLog(b *testing.B) {
	for _, mode := range []string{"off", "unlisted", "listed"} {
		b.Run(mode, func(b *testing.B) {
			e, _ := New(Options{Now: func() int64 { return time.Now().UnixMilli() }, MaxBytes: 256 << 20})
			defer e.Close()
			if mode != "off" {
				e.TrackChanges()
			}
			e.ListChanges(mode == "listed")
			for slot := range uint16(Slots) {
				e.SetServing(slot, true)
			}
			key, value := make([]byte, 16), make([]byte, 64)
			for i := uint32(0); b.Loop(); i = (i + 7919) % 200_000 {
				binary.LittleEndian.PutUint32(key, i)
				e.Set(uint16(i%Slots), key, value, 0)
			}
		})
	}
}

func TestFlushDBAllocatedForEverySlot(t *testing.T) {
	e, _ := logged(t)
	other := DBFlush{DB: 2, At: e.Now()}
	e.AddChanges(700, Changes{FlushedDBs: []DBFlush{other}})

	if n := testing.AllocsPerRun(2, e.Keyspace(nil).In(1).FlushDB); n > Slots/8 {
		t.Errorf("%v allocations for %d slots", n, Slots)
	}

	for slot := range uint16(Slots) {
		want := []DBFlush{{DB: 1, At: e.Now()}}
		if slot == 700 {
			want = append(want, other)
		}
		if got := e.Changes(slot, false).FlushedDBs; !reflect.DeepEqual(got, want) {
			t.Fatalf("slot %d has logged %v, want %v", slot, got, want)
		}
	}
}
