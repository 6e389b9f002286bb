package engine

import (
	"reflect"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// commit runs some steps in one hold of slot 1; as a script, they go through an undo log.
func commit(t *testing.T, e *Engine, script bool, key []byte, steps func(tx *Txn)) {
	tx := e.LockAny(1)
	defer tx.Unlock()

	if script {
		undo := e.NewUndo(tx, nil)
		defer undo.Commit()

		if err := undo.Save(key); err != nil {
			t.Fatal(err)
		}
	}
	steps(tx)
}

func TestLogAndFollowerGetTheSameKindFromCommandsAndScripts(t *testing.T) {
	key := []byte("key")
	set := func(tx *Txn) { _ = tx.Set(key, []byte("new"), 0) }
	edit := func(tx *Txn) { editKey(tx, key) }
	remove := func(tx *Txn) { tx.Delete(key) }
	renew := func(tx *Txn) { tx.SetDeadline(key, tx.Now()+200) }
	collect := func(tx *Txn) {
		tx.Edits(true)
		tx.Has(key)
		_ = tx.Put(key, TypeSet, []byte("packed"), 0)
	}

	for name, tc := range map[string]struct {
		absent bool
		steps  []func(*Txn)
		want   changes.Kind
	}{
		"an overwrite":              {false, []func(*Txn){set}, changes.Set},
		"a new string":              {true, []func(*Txn){set}, changes.Set},
		"a new collection":          {true, []func(*Txn){collect}, changes.Created},
		"an edit":                   {false, []func(*Txn){edit}, changes.Changed},
		"a delete":                  {false, []func(*Txn){remove}, changes.Changed},
		"a delete of an absent key": {true, []func(*Txn){remove}, changes.Changed},
		"a renewal":                 {false, []func(*Txn){renew}, changes.Renewed},
		"a renewal and an edit":     {false, []func(*Txn){renew, edit}, changes.Changed},
		"an overwrite and an edit":  {false, []func(*Txn){set, edit}, changes.Set},
		"a delete and a collection": {false, []func(*Txn){remove, collect}, changes.Created},
	} {
		for _, script := range []bool{false, true} {
			e, c := logged(t)
			if !tc.absent {
				mustSet(t, e, 1, key, []byte("old"), c.in(100))
			}
			e.Changes(1, true)
			f := followAll(e)

			commit(t, e, script, key, func(tx *Txn) {
				for _, step := range tc.steps {
					step(tx)
				}
			})

			var heard []changes.Kind
			drain(e, f, func(r keylog.Record) {
				if r.Flags&keylog.ByClient != 0 {
					heard = append(heard, r.Kind())
				}
			})
			want := []changes.Kind{tc.want}
			if listed := kindsIn(e, 1); !slices.Equal(listed, want) || !slices.Equal(heard, want) {
				t.Errorf("%s (script: %t): the log has the kinds %v and the follower %v, want %v", name, script, listed, heard, want)
			}
		}
	}
}

func TestMissReachesAFollowerOnlyIfAnotherCopyMayHaveTheKey(t *testing.T) {
	key := []byte("absent")

	for name, tc := range map[string]struct {
		prepare func(*Engine, *keylog.Follower)
		want    int
	}{
		"at rest":                    {func(*Engine, *keylog.Follower) {}, 0},
		"while another slot imports": {func(e *Engine, _ *keylog.Follower) { e.OpenWindow(uint16(1+e.Shards()), 10) }, 0},
		"while listing":              {func(e *Engine, _ *keylog.Follower) { e.ListChanges(true) }, 1},
		"while importing":            {func(e *Engine, _ *keylog.Follower) { e.OpenWindow(1, 10) }, 1},
		"if it has other keys":       {func(_ *Engine, f *keylog.Follower) { f.HasOthers.Store(true) }, 1},
	} {
		for _, script := range []bool{false, true} {
			e, _ := logged(t)
			e.ListChanges(false)
			f := followAll(e)
			tc.prepare(e, f)

			commit(t, e, script, key, func(tx *Txn) { tx.Delete(key) })

			heard := 0
			drain(e, f, func(r keylog.Record) {
				heard++
				if !slices.Equal(r.Name, key) || (r.Kind() != changes.Changed) {
					t.Errorf("%s (script: %t): the follower hears %+v", name, script, r)
				}
			})
			if heard != tc.want {
				t.Errorf("%s (script: %t): the follower has %d records, want %d", name, script, heard, tc.want)
			}
		}
	}
}

func TestListUnconfirmedLowersTheFloorAndNamesWhatIsAboveIt(t *testing.T) {
	e, c := logged(t)
	e.ListChanges(false)
	since := e.stamp()
	f := followAll(e)

	c.add(1)
	mustSet(t, e, 1, []byte("renewed"), nil, c.in(100))
	mustSet(t, e, 1, []byte("confirmed"), nil, 0)
	want := changes.Changes{Floor: e.stamp()}
	drain(e, f, func(keylog.Record) {})

	c.add(1)
	now := e.stamp()
	other := uint16(1 + e.Shards())
	mustSet(t, e, other, []byte("of another slot"), nil, 0)
	mustSet(t, e, 1, []byte("set"), nil, 0)
	hold(e, 1, func(tx *Txn) {
		tx.SetDeadline([]byte("renewed"), c.in(200))
		tx.Invalidate([]byte("confirmed"))
	})
	newPurger(e, PurgeOptions{Prefix: Prefix{Text: "page:"}}).Slot(1)
	e.Changes(1, true) // so that the purge has to come from the follower's records
	e.AddChanges(1, changes.Changes{Floor: now})

	var slots ring.SlotSet
	slots.Add(1)
	e.ListUnconfirmed(f, &slots, since, nothingLeftOut)

	want.Records = sortRecords([]changes.Record{
		recordOf([]byte("set"), now, changes.Changed),
		recordOf([]byte("renewed"), now, changes.Renewed),
		recordOf([]byte("confirmed"), now, changes.Changed), // a delete may have followed, and found nothing
	})
	want.Removals = []changes.Removal{Purge{Prefix{Text: "page:"}, now}.Removal()}
	got := e.Changes(1, false)
	sortRecords(got.Records)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the log is %+v, want %+v", got, want)
	}
	if got := e.Changes(other, false); !reflect.DeepEqual(got, changes.Changes{Floor: now}) {
		t.Errorf("a slot that was not named has the log %+v", got)
	}
}

func TestListUnconfirmedKeepsTheFloorFromBeforeTheFollowerBegan(t *testing.T) {
	e, c := logged(t)
	e.ListChanges(false)
	mustSet(t, e, 1, []byte("before"), nil, 0)
	c.add(1)
	since := e.stamp()
	f := followAll(e)
	c.add(1)
	mustSet(t, e, 1, []byte("after"), nil, 0)

	var slots ring.SlotSet
	slots.Add(1)
	e.ListUnconfirmed(f, &slots, since, nothingLeftOut)

	if log := e.Changes(1, false); (log.Floor != since) || (len(log.Records) != 1) {
		t.Errorf("the log is %+v, want one record and a floor at %d", log, since)
	}
}

func TestSetAllocatesNothingForTheLogOrAFollower(t *testing.T) {
	for _, listing := range []bool{false, true} {
		e, _ := logged(t)
		e.ListChanges(listing)
		followAll(e)

		n := testing.AllocsPerRun(100, func() {
			var key, value [16]byte // they would be allocated if they escaped
			_ = e.Set(1, key[:], value[:], 0)
		})
		if n != 0 {
			t.Errorf("listing %t: a write makes %v allocations", listing, n)
		}
	}
}

// namedAsUnconfirmed returns the records of slot 1 after ListUnconfirmed. The follower must lack exactly one.
func namedAsUnconfirmed(t *testing.T, e *Engine, f *keylog.Follower, since Stamp) []changes.Record {
	t.Helper()

	var unconfirmed []keylog.Flags
	e.EachUnconfirmed(f, func(r keylog.Record, _ bool) { unconfirmed = append(unconfirmed, r.Flags) })
	if (len(unconfirmed) != 1) || (unconfirmed[0]&keylog.ByClient != 0) {
		t.Fatalf("the follower lacks records with the flags %b, want one that no client has caused", unconfirmed)
	}

	var slots ring.SlotSet
	slots.Add(1)
	e.ListUnconfirmed(f, &slots, since, nothingLeftOut)

	return e.Changes(1, false).Records
}

func TestListUnconfirmedNamesAnEvictionThatHidesADelete(t *testing.T) {
	key := []byte("key")
	e, c := logged(t)
	e.ListChanges(false)
	since := e.stamp()
	f := followAll(e)
	mustSet(t, e, 1, key, nil, 0)
	drain(e, f, func(keylog.Record) {})

	c.add(1)
	hold(e, 1, func(tx *Txn) {
		at, _ := tx.s.find(1, tx.tag, tx.hash(key), key)
		tx.s.remove(1, tx.hash(key), at, EventEvict)
	})

	c.add(1)
	if found, err := e.Delete(1, key); found || (err != nil) {
		t.Fatalf("the delete finds the evicted key: %t, with the error %v", found, err)
	}

	got := namedAsUnconfirmed(t, e, f, since)
	if (len(got) != 1) || (got[0].Key != uint64(Fingerprint(key))) || (got[0].Kind != changes.Changed) {
		t.Errorf("the log has %+v, want the key as changed", got)
	}
}

func TestListUnconfirmedNamesNoExpiryWhileKeysAreListed(t *testing.T) {
	key := []byte("key")
	e, c := logged(t)
	since := e.stamp()
	f := followAll(e)
	mustSet(t, e, 1, key, nil, c.in(100))
	drain(e, f, func(keylog.Record) {})
	e.Changes(1, true)

	c.add(200)
	if has(e, 1, key) {
		t.Fatal("the key has not expired")
	}

	if got := namedAsUnconfirmed(t, e, f, since); len(got) > 0 {
		t.Errorf("the log has %+v, want no record", got)
	}
}

func nothingLeftOut(uint16, Stamp) changes.Changes { return changes.Changes{} }
