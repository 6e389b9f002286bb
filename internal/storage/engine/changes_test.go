package engine

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

func logged(t *testing.T) (*Engine, *clock) {
	e, c := newTest(t, Options{MaxBytes: 64 << 20})
	e.TrackChanges()
	e.ListChanges(true)
	return e, c
}

// stampAt is the stamp of a time in ms, by a clock that has heard of no other.
func stampAt(ms int64) Stamp { return Stamp(ms) * keylog.StampsPerMilli }

func recordOf(key []byte, stamp Stamp, kind changes.Kind) changes.Record {
	return changes.Record{Key: uint64(Fingerprint(key)), Stamp: stamp, Kind: kind}
}

func addRecords(e *Engine, records ...changes.Record) {
	e.AddChanges(1, changes.Changes{Records: records})
}

// sortRecords orders them by key, and those of a key by kind.
func sortRecords(records []changes.Record) []changes.Record {
	slices.SortFunc(records, func(a, b changes.Record) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Kind, b.Kind)) })
	return records
}

// kindsIn returns the kinds of the records of a slot, in their own order.
func kindsIn(e *Engine, slot uint16) (kinds []changes.Kind) {
	for _, r := range e.Changes(slot, false).Records {
		kinds = append(kinds, r.Kind)
	}

	slices.Sort(kinds)
	return kinds
}

func TestWhatCountsAsAChange(t *testing.T) {
	slowUnderRace(t)
	k, absent := []byte("key"), []byte("absent")
	for _, tc := range []struct {
		name string
		do   func(tx *Txn)
		key  []byte
		kind changes.Kind
	}{
		{"write", func(tx *Txn) { tx.Set(absent, nil, 0) }, absent, changes.Set},
		{"write after a read", func(tx *Txn) {
			tx.Peek(k)
			tx.Set(k, nil, 0)
		}, k, changes.Created},
		{"write in place", func(tx *Txn) { tx.Set(k, []byte("new"), 0) }, k, changes.Set},
		{"write with a passed deadline", func(tx *Txn) { tx.Set(absent, nil, 1) }, absent, changes.Changed},
		{"delete", func(tx *Txn) { tx.Delete(k) }, k, changes.Changed},
		{"delete of an absent key", func(tx *Txn) { tx.Delete(absent) }, absent, changes.Changed},
		{"new deadline", func(tx *Txn) { tx.SetDeadline(k, tx.Now()+5) }, k, changes.Changed},
		{"a writing command finds nothing", func(tx *Txn) {
			tx.Writing()
			tx.Peek(absent)
		}, absent, changes.Changed},
		{"reads", func(tx *Txn) {
			tx.Get(k)
			tx.Get(absent)
		}, nil, 0},
		{"handed over", func(tx *Txn) { tx.Invalidate(k) }, nil, 0},
	} {
		for _, listing := range []bool{true, false} {
			e, _ := logged(t)
			e.Set(1, k, []byte("old"), 0)
			e.Changes(1, true)
			e.ListChanges(listing)
			tx := e.LockAny(1)
			tc.do(tx)
			tx.Unlock()
			var want changes.Changes
			switch {
			case tc.key == nil:
			case !listing:
				want.Floor = e.stamp()
			default:
				want.Records = []changes.Record{recordOf(tc.key, e.stamp(), tc.kind)}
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
	if got := e.Changes(1, false); (len(got.Records) != 1) || (got.Floor != e.stamp()) {
		t.Errorf("%+v", got)
	}
	c.add(5)
	e.Delete(1, []byte("a"))
	e.Flush()
	e.TrimChanges(e.stamp() + 1)

	want := changes.Changes{Floor: e.stamp(), Removals: []changes.Removal{{Scope: changes.Everything, Stamp: e.stamp()}}}
	if got := e.Changes(1, false); !reflect.DeepEqual(got, want) || (e.logs.keys.Load() != minListed-1) {
		t.Errorf("after trimming: %+v", got)
	}
}

func TestListingEndsAtItsCount(t *testing.T) {
	e, _ := logged(t)
	e.ListUntil(3)
	for i := range 10 {
		e.Delete(1, fmt.Append(nil, i))
	}
	if got := e.Changes(1, false); (len(got.Records) != 3) || (got.Floor < e.stamp()) {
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
		if n := e.RemoveOlder(1, 0, e.stamp(), float64(i)/10, float64(i+1)/10); n < 350 || n > 650 {
			t.Errorf("part %d has %d entries", i, n)
		}
	}
	if _, _, err := e.Get(1, []byte("1"), nil); err != nil || e.SlotStats(1).Keys != 1 {
		t.Errorf("%d entries are left, %v", e.SlotStats(1).Keys, err)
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
	other := Purge{Prefix{DB: 2}, e.stamp()}.Removal()
	e.AddChanges(700, changes.Changes{Removals: []changes.Removal{other}})

	if n := testing.AllocsPerRun(2, e.Keyspace(nil).In(1).FlushDB); n > Slots/8 {
		t.Errorf("%v allocations for %d slots", n, Slots)
	}

	for slot := range uint16(Slots) {
		want := []changes.Removal{Purge{Prefix{DB: 1}, e.stamp()}.Removal()}
		if slot == 700 {
			want = append(want, other)
		}
		if got := e.Changes(slot, false).Removals; !reflect.DeepEqual(got, want) {
			t.Fatalf("slot %d has logged %v, want %v", slot, got, want)
		}
	}
}

func TestEditKeepsTheBeginningOfItsValue(t *testing.T) {
	e, c := logged(t)
	key := []byte("key")
	mustSet(t, e, 1, key, []byte("1"), 0)
	begun := e.stamp()

	for range 2 {
		c.add(5000)
		hold(e, 1, func(tx *Txn) { editKey(tx, key) })
	}

	want := []changes.Record{recordOf(key, begun+1, changes.Set), recordOf(key, e.stamp(), changes.Changed)}
	for _, when := range []string{"after two edits", "when it is put back"} {
		log := e.Changes(1, true)
		if !slices.Equal(log.Records, want) {
			t.Errorf("%s the log has %+v, want %+v", when, log.Records, want)
		}
		e.AddChanges(1, log)
	}

	if (e.RemoveOlder(1, 0, begun, 0, 1) != 0) || (e.RemoveOlder(1, 0, begun+stampAt(1), 0, 1) != 1) {
		t.Error("the entry does not fade by the time at which it was set")
	}
}

// editKey is what APPEND does.
func editKey(tx *Txn, key []byte) {
	tx.Edits(true)
	old, _ := tx.Get(key)
	_ = tx.Set(key, append(slices.Clone(old.Value), '!'), 0)
	tx.Edits(false)
}

func TestListedChangesKeepTheirAgesWhenTheClockJumps(t *testing.T) {
	e, c := logged(t)
	key := []byte("key")
	begun := e.stamp()
	mustSet(t, e, 1, key, nil, 0)
	mustSet(t, e, 2, key, nil, 0)
	e.SetServing(2, false)
	c.add(10)
	hold(e, 1, func(tx *Txn) { editKey(tx, key) })

	e.RedateChanges(e.Stamps().Hear(stampAt(c.in(60_000)), c.now()))

	for slot, want := range map[uint16][]changes.Record{
		1: {recordOf(key, begun+stampAt(60_000)+1, changes.Set), recordOf(key, begun+stampAt(60_010), changes.Changed)},
		2: {recordOf(key, begun+stampAt(60_000), changes.Set)},
	} {
		if got := e.Changes(slot, false).Records; !slices.Equal(got, want) {
			t.Errorf("slot %d has %+v, want %+v", slot, got, want)
		}
	}
}

func TestFloorsFlushesAndPurgesKeepTheirAgesWhenTheClockJumps(t *testing.T) {
	e, c := logged(t)
	before := e.stamp()
	e.Flush()
	newPurger(e, PurgeOptions{Prefix: Prefix{Text: "page:"}}).Slot(1)
	e.AddChanges(1, changes.Changes{Floor: before})

	e.RedateChanges(e.Stamps().Hear(stampAt(c.in(60_000)), c.now()))

	got := e.Changes(1, false)
	later := before + stampAt(60_000)
	isMisdated := func(r changes.Removal) bool { return (r.Stamp >= later) || (r.Reach < later) }
	if (got.Floor != before) || (got.Missed != later) || (len(got.Removals) != 2) || slices.ContainsFunc(got.Removals, isMisdated) {
		t.Errorf("the log is %+v, want a floor at %d that reaches to %d, and two removals that do too", got, before, later)
	}
}

func TestEntryStaysWithheldWhenTheClockJumps(t *testing.T) {
	e, c := logged(t)
	mustSet(t, e, 0, []byte("old"), []byte("served"), 0)
	c.add(5000)
	e.Withhold(0, e.Stamps().TickToMilli(c.now()))
	mustSet(t, e, 0, []byte("new"), []byte("served"), 0)

	e.RedateChanges(e.Stamps().Hear(stampAt(c.in(60_000)), c.now()))

	if got := valueIn(e, "old") + " " + valueIn(e, "new"); got != "absent served" {
		t.Errorf("the keys from before and after the withholding began are %s", got)
	}
}
