package engine

import (
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

func TestLateWriteCountedAsWrittenAfterTheStandstill(t *testing.T) {
	key := []byte("key")

	for name, c := range map[string]struct {
		withheld, doubted int64 // ms before now; 0: not at all
		edits             bool
		want              int64 // the age of the value; 0: it is older than any doubt
	}{
		"a plain write": {want: 60_000},
		"in a slot that has withheld its entries since": {withheld: 59_900, want: 59_900},
		"an edit of an older entry in doubt":            {doubted: 90_000, edits: true},
		"an edit in a slot that is doubted since":       {doubted: 10, edits: true},
		"a write in a slot that is doubted since":       {doubted: 10, want: 60_000},
	} {
		t.Run(name, func(t *testing.T) {
			e, _ := logged(t)
			now := e.Now()
			e.Set(1, key, []byte("old"), 0)
			e.Changes(1, true)
			e.DateWrites(func(now int64) int64 { return now - 60_000 })
			if c.withheld != 0 {
				e.Withhold(1, stampAt(now-c.withheld))
			}
			if c.doubted != 0 {
				e.Doubt(1, stampAt(now-c.doubted))
			}

			tx := e.LockAny(1)
			tx.Edits(c.edits)
			tx.Peek(key)
			tx.Set(key, []byte("late"), now+5000)
			tx.Unlock()

			begun := recordOf(key, 1, changes.Created)
			if c.want != 0 {
				begun.Stamp += stampAt(now - c.want)
			}
			if c.withheld != 0 { // it has found no entry
				begun.Kind = changes.Set
			}

			want := []changes.Record{begun, recordOf(key, stampAt(now), changes.Changed)}
			if log := e.Changes(1, false).Records; !slices.Equal(log, want) {
				t.Errorf("the log has %+v, want %+v", log, want)
			}
			if value, deadline, _ := e.Get(1, key, nil); string(value) != "late" || deadline != now+5000 {
				t.Errorf("the key has %q until %d", value, deadline)
			}
		})
	}
}

func TestWriteThatAStandstillHasDelayedIsListed(t *testing.T) {
	e, c := logged(t)
	e.ListChanges(false)
	awake := c.now()
	e.DateWrites(func(int64) int64 { return awake })
	mustSet(t, e, 1, []byte("in time"), nil, 0)

	c.add(9000)
	mustSet(t, e, 1, []byte("late"), nil, 0)
	mustSet(t, e, 1, []byte("late too"), nil, 0)

	if log := e.Changes(1, false); (e.ListedIn(1) != 2) || (log.Floor > stampAt(awake)) {
		t.Errorf("after a standstill from %d the log is %+v", awake, log)
	}

	awake = c.now()
	mustSet(t, e, 1, []byte("in time again"), nil, 0)

	if log := e.Changes(1, false); (e.ListedIn(1) != 2) || (log.Floor != stampAt(awake)) {
		t.Errorf("awake at %d, the log is %+v", awake, log)
	}
}

func TestOnlyALateEditFindsWhatHasExpiredInTheStandstill(t *testing.T) {
	key := []byte("key")

	for name, c := range map[string]struct {
		ttl     int64 // ms; the standstill lasts from 1 s to 9 s
		edits   bool
		noticed bool
		found   bool
	}{
		"a late edit":                         {ttl: 5000, edits: true, found: true},
		"of an entry with little time left":   {ttl: 1001, edits: true, found: true},
		"of an entry that had expired before": {ttl: 999, edits: true},
		"an edit that was let in afterwards":  {ttl: 5000, edits: true, noticed: true},
		"a read or an overwrite":              {ttl: 5000},
	} {
		t.Run(name, func(t *testing.T) {
			e, clock := logged(t)
			e.Set(1, key, []byte("value"), clock.in(c.ttl))
			e.Changes(1, true)

			clock.add(1000)
			awake := clock.now()
			e.DateWrites(func(int64) int64 { return awake })
			clock.add(8000)
			if c.noticed {
				e.AwaitHolds()
			}

			tx := e.LockAny(1)
			tx.Writing()
			tx.Edits(c.edits)
			found := tx.Has(key)
			tx.SetDeadline(key, tx.Now()+5000)
			tx.Unlock()

			log := e.Changes(1, false)
			renewed := slices.Equal(kindsIn(e, 1), []changes.Kind{changes.Renewed})
			if (found != c.found) || (renewed != c.found) {
				t.Errorf("found: %t; the log is %+v", found, log)
			}
		})
	}
}
