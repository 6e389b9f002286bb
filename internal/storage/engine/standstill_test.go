package engine

import "testing"

func TestLateWriteCountedAsWrittenAfterTheStandstill(t *testing.T) {
	key := []byte("key")

	for name, c := range map[string]struct {
		withheld, doubted int64 // ms before now; 0: not at all
		want              int64
	}{
		"a plain write": {want: 60_000},
		"in a slot that has withheld its entries since": {withheld: 59_900, want: 59_900},
		"an edit of an older entry in doubt":            {doubted: 90_000, want: 90_001},
		"an edit in a slot that is doubted since":       {doubted: 10, want: 60_000},
	} {
		t.Run(name, func(t *testing.T) {
			e, _ := logged(t)
			now := e.Now()
			e.Set(1, key, []byte("old"), 0)
			e.Changes(1, true)
			e.DateWrites(func(now int64) int64 { return now - 60_000 })
			if c.withheld != 0 {
				e.Withhold(1, now-c.withheld)
			}
			if c.doubted != 0 {
				e.Doubt(1, now-c.doubted)
			}

			tx := e.LockAny(1)
			tx.Edits(true)
			tx.Peek(key)
			tx.Set(key, []byte("late"), now+5000)
			tx.Unlock()

			if log := e.Changes(1, false).Keys; len(log) != 1 || log[0].At != now || now-log[0].Written != c.want {
				t.Errorf("at %d the log has %+v", now, log)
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

	if log := e.Changes(1, false); (len(log.Keys) != 2) || (log.Unlisted > awake+clockLag) {
		t.Errorf("after a standstill from %d the log is %+v", awake, log)
	}

	awake = c.now()
	mustSet(t, e, 1, []byte("in time again"), nil, 0)

	if log := e.Changes(1, false); (len(log.Keys) != 2) || (log.Unlisted != awake) {
		t.Errorf("awake at %d, the log is %+v", awake, log)
	}
}
