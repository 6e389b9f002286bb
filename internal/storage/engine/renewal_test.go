package engine

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestRenewalIsToldFromAChange(t *testing.T) {
	key := []byte("key")
	redate := func(in int64) func(tx *Txn) {
		return func(tx *Txn) { tx.SetDeadline(key, tx.Now()+in) }
	}
	persist := func(tx *Txn) { tx.SetDeadline(key, 0) }

	for _, tc := range []struct {
		name    string
		ttl     int64 // of the entry; 0: none; -1: there is no entry
		do      func(tx *Txn)
		changes int
		renews  int
	}{
		{"a later deadline", 100, redate(200), 0, 1},
		{"the same deadline", 100, redate(100), 0, 1},
		{"none any more", 100, persist, 0, 1},
		{"an earlier deadline", 100, redate(99), 1, 0},
		{"a first deadline", 0, redate(200), 1, 0},
		{"a deadline that has passed", 100, redate(-1), 1, 0},
		{"a key that is absent", -1, redate(200), 1, 0},
		{"expiry of a part", 100, func(tx *Txn) {
			tx.Expiring()
			_ = tx.Set(key, []byte("less"), tx.Now()+100)
		}, 0, 0},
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

			if log := e.Changes(1, true); len(log.Keys) != tc.changes || len(log.Renewals) != tc.renews || log.Unlisted != 0 {
				t.Errorf("the log is %+v", log)
			}
			for _, ev := range feed.Read() {
				if ev.Outdates != (tc.changes > 0) {
					t.Errorf("replicas hear %+v", ev)
				}
			}

			// The next hold must be an ordinary one.
			mustSet(t, e, 1, key, []byte("next"), 0)
			if events := feed.Read(); len(e.Changes(1, false).Keys) != 1 || len(events) != 1 || !events[0].Outdates {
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
	if log := e.Changes(1, false); !reflect.DeepEqual(log, Changes{}) {
		t.Errorf("the log is %+v", log)
	}
}

// Two keys may have one fingerprint, so any kind of record can follow any other.
func TestRenewalNeverReplacesAChange(t *testing.T) {
	e, c := logged(t)
	r := rand.New(rand.NewPCG(1, 1))
	changes := map[uint32]Change{}
	renewals := map[uint32]int64{}

	for step := range 20_000 {
		c.add(1)
		fingerprint := r.Uint32N(1500)
		if r.IntN(3) == 0 {
			changes[fingerprint] = Change{Fingerprint: fingerprint, At: c.now()}
			delete(renewals, fingerprint)
			e.AddChanges(1, Changes{Keys: []Change{changes[fingerprint]}})
		} else {
			renewals[fingerprint] = c.now()
			e.AddChanges(1, Changes{Renewals: []Renewal{{Fingerprint: fingerprint, At: c.now()}}})
		}
		if step%2500 != 2499 {
			continue
		}

		before := c.in(-r.Int64N(4000))
		e.TrimChanges(before)

		var want Changes
		keys := int64(0)
		for fingerprint := range uint32(1500) {
			records := want.Len()
			if k := changes[fingerprint]; k.At >= before {
				want.Keys = append(want.Keys, k)
			} else {
				delete(changes, fingerprint)
			}
			if at := renewals[fingerprint]; at >= before {
				want.Renewals = append(want.Renewals, Renewal{Fingerprint: fingerprint, At: at})
			} else {
				delete(renewals, fingerprint)
			}
			keys += int64(min(want.Len()-records, 1))
		}

		got := e.Changes(1, false)
		slices.SortFunc(got.Keys, func(a, b Change) int { return int(a.Fingerprint) - int(b.Fingerprint) })
		slices.SortFunc(got.Renewals, func(a, b Renewal) int { return int(a.Fingerprint) - int(b.Fingerprint) })
		if !slices.Equal(got.Keys, want.Keys) || !slices.Equal(got.Renewals, want.Renewals) {
			t.Fatalf("step %d: %d changes and %d renewals, want %d and %d", step, len(got.Keys), len(got.Renewals), len(want.Keys), len(want.Renewals))
		}

		// A key with both takes the room of one, in the list and in a warm file that is full.
		got.Unmark()
		if listed, _, _ := e.Listed(); listed != keys || got.Len() != int(keys) || e.ListedIn(1) != int64(want.Len()) {
			t.Fatalf("step %d: %d keys are counted as %d, and are %d without marks", step, keys, listed, got.Len())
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
		if log.Len() != 1 || (len(log.Renewals) == 1) != tc.renewal || len(events) != 1 || events[0].Outdates == tc.renewal {
			t.Errorf("%s: the log is %+v, and replicas hear %+v", name, log, events)
		}
	}
}

func TestFindRenewed(t *testing.T) {
	e, c := logged(t)
	deadlines := map[string]int64{"later": c.in(500), "lasting": 0, "expired": c.in(20), "evicted": c.in(500)}
	for key, deadline := range deadlines {
		mustSet(t, e, 1, []byte(key), nil, c.in(10))
		tx := e.LockAny(1)
		tx.SetDeadline([]byte(key), deadline)
		if key == "evicted" {
			tx.Invalidate([]byte(key))
		}
		tx.Unlock()
	}
	c.add(30)

	check := func(want map[string]int64) {
		t.Helper()
		renewals := e.Changes(1, false).Renewals
		e.FindRenewed(1, renewals)
		for key, deadline := range want {
			if !slices.Contains(renewals, Renewal{Fingerprint([]byte(key)), c.in(-30), deadline}) {
				t.Errorf("%s: want %d in %+v", key, deadline, renewals)
			}
		}
	}

	check(map[string]int64{"later": deadlines["later"], "lasting": NoDeadline, "expired": 0, "evicted": 0})

	e.OpenWindow(1, 10)
	check(map[string]int64{"later": deadlines["later"], "expired": 0, "evicted": c.now()})
}

func TestLogOfALargeSlotKeepsTheDeadlinesOfRenewals(t *testing.T) {
	slowUnderRace(t)
	e, c := logged(t)
	renew := func(key string, deadline int64) {
		mustSet(t, e, 1, []byte(key), nil, c.in(10))
		tx := e.LockAny(1)
		tx.SetDeadline([]byte(key), deadline)
		tx.Unlock()
	}

	renew("early", c.in(60_000))
	for i := range LargeSlot {
		e.Set(1, []byte(strconv.Itoa(i)), nil, 0)
	}
	later := c.in(60_000)
	renew("later", later)
	renew("lasting", 0)
	renew("expired", c.in(20))

	// Further keys make the list grow, and a handover takes it out and puts it back.
	for i := range LargeSlot {
		e.Set(1, []byte("more"+strconv.Itoa(i)), nil, 0)
	}
	e.AddChanges(1, e.Changes(1, true))
	c.add(2000)

	renewals := e.Changes(1, false).Renewals
	e.FindRenewed(1, renewals)

	// A walk would have found the true deadline of the first.
	for key, deadline := range map[string]int64{"early": c.now(), "later": (later + 999) / 1000 * 1000, "lasting": NoDeadline, "expired": 0} {
		if !slices.Contains(renewals, Renewal{Fingerprint([]byte(key)), c.in(-2000), deadline}) {
			t.Errorf("%s: want %d in %+v", key, deadline, renewals)
		}
	}
}

func TestDivideLogWithinOneMillisecond(t *testing.T) {
	e, c := logged(t)
	e.AddChanges(1, Changes{Keys: []Change{{Fingerprint: Fingerprint([]byte("theirs")), At: c.now()}}})
	e.OpenWindow(1, 10)

	from := e.DivideLog(1)
	mustSet(t, e, 1, []byte("ours"), nil, 0)

	for _, k := range e.Changes(1, false).Keys {
		if ours := k.Fingerprint == Fingerprint([]byte("ours")); (k.At >= from) != ours || k.Written > c.now() {
			t.Errorf("%+v is on the wrong side of %d", k, from)
		}
	}
}

// A blind write outweighs an earlier change elsewhere. It must not lose that by getting its TTL from a second command.
func TestValueWasLostInAMergeAfterSetAndExpire(t *testing.T) {
	key := []byte("key")
	steps := map[rune]func(tx *Txn){
		's': func(tx *Txn) { _ = tx.Set(key, []byte("value"), 0) },
		'x': func(tx *Txn) { tx.SetDeadline(key, tx.Now()+100) },
		'p': func(tx *Txn) { tx.SetDeadline(key, tx.Now()-1) },
		'm': func(tx *Txn) {
			old, _ := tx.Get(key)
			_ = tx.Set(key, append(slices.Clone(old.Value), '!'), 0)
		},
	}

	// Each word is a hold, with the steps set, expire, expire in the past, and modify.
	for story, blind := range map[string]bool{"s x": true, "sx": true, "s xx": true, "s m x": false, "s mx": false, "s x m": false, "s p": false, "s p x": false} {
		e, _ := logged(t)
		for hold := range strings.FieldsSeq(story) {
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

		if log := e.Changes(1, false).Keys; len(log) != 1 || log[0].Blind != blind {
			t.Errorf("%s: the log is %+v", story, log)
		}
	}
}
