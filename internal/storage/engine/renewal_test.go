package engine

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

func TestRenewalIsToldFromAChange(t *testing.T) {
	key := []byte("key")
	redate := func(in int64) func(tx *Txn) {
		return func(tx *Txn) { tx.SetDeadline(key, tx.Now()+in) }
	}
	persist := func(tx *Txn) { tx.SetDeadline(key, 0) }
	renewed := []changes.Kind{changes.Renewed}
	changed := []changes.Kind{changes.Changed}

	for _, tc := range []struct {
		name string
		ttl  int64 // of the entry; 0: none; -1: there is no entry
		do   func(tx *Txn)
		want []changes.Kind
	}{
		{"a later deadline", 100, redate(200), renewed},
		{"the same deadline", 100, redate(100), renewed},
		{"none any more", 100, persist, renewed},
		{"an earlier deadline", 100, redate(99), changed},
		{"a first deadline", 0, redate(200), changed},
		{"a deadline that has passed", 100, redate(-1), changed},
		{"a key that is absent", -1, redate(200), changed},
		{"expiry of a part", 100, func(tx *Txn) {
			tx.Expiring()
			_ = tx.Set(key, []byte("less"), tx.Now()+100)
		}, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			e, c := logged(t)
			switch {
			case tc.ttl == 0:
				mustSet(t, e, 1, key, []byte("value"), 0)
			case tc.ttl > 0:
				mustSet(t, e, 1, key, []byte("value"), c.in(tc.ttl))
			}
			e.Changes(1, true)
			feed := subscribe(t, e, 1)

			tx := e.LockAny(1)
			tc.do(tx)
			tx.Unlock()

			kinds := kindsIn(e, 1)
			if log := e.Changes(1, true); !slices.Equal(kinds, tc.want) || (log.Floor != 0) {
				t.Errorf("the log is %+v", log)
			}
			for _, ev := range feed.Read() {
				if ev.Outdates != slices.Equal(tc.want, changed) {
					t.Errorf("replicas hear %+v", ev)
				}
			}

			// The next hold must be an ordinary one.
			mustSet(t, e, 1, key, []byte("next"), 0)
			if events := feed.Read(); !slices.Equal(kindsIn(e, 1), []changes.Kind{changes.Set}) || (len(events) != 1) || !events[0].Outdates {
				t.Errorf("the next write is no change: %+v", events)
			}
		})
	}
}

func TestExpiryReachesReplicasAndOutdatesNone(t *testing.T) {
	e, c := logged(t)
	mustSet(t, e, 1, []byte("key"), nil, c.in(5))
	e.Changes(1, true)
	feed := subscribe(t, e, 1)

	c.add(6)
	e.Sweep()

	events := feed.Read()
	if len(events) != 1 || events[0].Kind != EventExpire || events[0].Outdates {
		t.Errorf("replicas hear %+v", events)
	}
	if log := e.Changes(1, false); !reflect.DeepEqual(log, changes.Changes{}) {
		t.Errorf("the log is %+v", log)
	}
}

// Two keys may have one fingerprint, so any kind of record can follow any other.
func TestRenewalNeverReplacesAChange(t *testing.T) {
	e, c := logged(t)
	r := rand.New(rand.NewPCG(1, 1))
	changed := map[uint64]changes.Record{}
	renewed := map[uint64]changes.Record{}

	for step := range 20_000 {
		c.add(1)
		k := changes.Record{Key: r.Uint64N(1500), Stamp: e.stamp(), Kind: changes.Renewed}
		if r.IntN(3) == 0 {
			k.Kind = changes.Changed
			changed[k.Key] = k
			delete(renewed, k.Key)
		} else {
			renewed[k.Key] = k
		}
		addRecords(e, k)
		if step%2500 != 2499 {
			continue
		}

		before := stampAt(c.in(-r.Int64N(4000)))
		e.TrimChanges(before)
		trimmed := func(_ uint64, k changes.Record) bool { return k.Stamp < before }
		maps.DeleteFunc(changed, trimmed)
		maps.DeleteFunc(renewed, trimmed)

		got := sortRecords(e.Changes(1, false).Records)
		want := sortRecords(slices.AppendSeq(slices.Collect(maps.Values(changed)), maps.Values(renewed)))
		if !slices.Equal(got, want) {
			t.Fatalf("step %d: the log's %d records are not the %d changes and %d renewals", step, len(got), len(changed), len(renewed))
		}

		// A key with both takes the room of one.
		keys := int64(len(slices.CompactFunc(want, func(a, b changes.Record) bool { return a.Key == b.Key })))
		if listed, _, _ := e.Listed(); (listed != keys) || (e.ListedIn(1) != keys) {
			t.Fatalf("step %d: %d keys are counted as %d, and as %d in their slot", step, keys, listed, e.ListedIn(1))
		}
		if e.ListBytes() != keys*(ChangeBytes+renewalBytes) {
			t.Fatalf("step %d: %d keys are booked with %d bytes", step, keys, e.ListBytes())
		}
	}
}

func TestRenewalsOfAScript(t *testing.T) {
	key := []byte("lock")
	for name, tc := range map[string]struct {
		ttls    []int64
		renewal bool
	}{
		"it only renews":           {[]int64{200, 300}, true},
		"it shortens, then renews": {[]int64{50, 300}, false},
	} {
		e, c := logged(t)
		mustSet(t, e, 1, key, nil, c.in(100))
		e.Changes(1, true)
		feed := subscribe(t, e, 1)

		tx := e.LockAny(1)
		undo := e.NewUndo(tx, nil)
		for _, ttl := range tc.ttls {
			if err := undo.Save(key); err != nil {
				t.Fatal(err)
			}
			tx.SetDeadline(key, tx.Now()+ttl)
		}
		undo.Commit()
		tx.Unlock()

		log := e.Changes(1, false)
		events := feed.Read()
		if (len(log.Records) != 1) || ((log.Records[0].Kind == changes.Renewed) != tc.renewal) || (len(events) != 1) || (events[0].Outdates == tc.renewal) {
			t.Errorf("%s: the log is %+v, and replicas hear %+v", name, log, events)
		}
	}
}

func TestStampDividesTheLogWithinOneMillisecond(t *testing.T) {
	e, _ := logged(t)
	mustSet(t, e, 1, []byte("earlier"), nil, 0)

	tx := e.LockAny(1)
	earlier, divide := tx.Changes()
	tx.Unlock()
	mustSet(t, e, 1, []byte("later"), nil, 0)

	all := e.Changes(1, false).Records
	later := slices.DeleteFunc(all, func(r changes.Record) bool { return r.Stamp <= divide })
	if (len(earlier.Records) != 1) || (len(later) != 1) || (later[0].Key != uint64(Fingerprint([]byte("later")))) {
		t.Errorf("%+v are before stamp %d, and %+v after it", earlier.Records, divide, later)
	}
}

// A blind write outweighs an earlier change elsewhere. It must not lose that by getting its TTL from a second command.
func TestValueWasLostInAMergeAfterSetAndExpire(t *testing.T) {
	key := []byte("key")
	steps := map[rune]func(tx *Txn){
		's': func(tx *Txn) { _ = tx.Set(key, []byte("value"), 0) },
		'x': func(tx *Txn) { tx.SetDeadline(key, tx.Now()+100) },
		'p': func(tx *Txn) { tx.SetDeadline(key, tx.Now()-1) },
		'm': func(tx *Txn) { editKey(tx, key) },
	}

	// Each word is a hold, with the steps set, expire, expire in the past, and modify.
	for _, story := range []string{"s x", "sx", "s xx", "s m x", "s mx", "s x m", "s p", "s p x"} {
		e, c := logged(t)
		want := []changes.Record{recordOf(key, stampAt(c.in(1)), changes.Set)}

		for hold := range strings.FieldsSeq(story) {
			c.add(1)
			tx := e.LockAny(1)
			undo := e.NewUndo(tx, nil)
			for _, step := range hold {
				if len(hold) > 1 && undo.Save(key) != nil {
					t.Fatal("the key cannot be saved")
				}
				steps[step](tx)
			}
			undo.Commit()
			tx.Unlock()
		}

		// Later steps are a change of their own, and do not make the value any newer.
		if strings.Contains(story, " ") {
			want[0].Stamp++
			want = append(want, recordOf(key, e.stamp(), changes.Changed))
		}
		if log := e.Changes(1, false).Records; !slices.Equal(log, want) {
			t.Errorf("%s: the log is %+v, want %+v", story, log, want)
		}
	}
}
