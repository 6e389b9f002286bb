package keylog

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

func TestClockJumpsToALaterStampAndRunsOn(t *testing.T) {
	var c Clock
	if jump := c.Hear(400_000, 500); (jump != 0) || (c.Now(500) != 500_000) {
		t.Fatalf("an earlier stamp has moved the clock by %d ms, to %d", jump, c.Now(500))
	}

	const heard = 9_500_007
	if jump := c.Hear(heard, 500); (jump != 9000) || (c.Lead() != 9000) || (c.Now(500) <= heard) {
		t.Fatalf("it has jumped by %d ms to %d, and leads by %d; want 9000 ms, and beyond %d", jump, c.Now(500), c.Lead(), heard)
	}
	if jump := c.Hear(heard, 500); jump != 0 {
		t.Errorf("the same stamp has moved it again, by %d ms", jump)
	}
	if now := c.Now(510); (now != 9_510_000) || (c.MillisOf(now) != 510) {
		t.Errorf("10 ms later it is at %d, which is %d ms of the engine", now, c.MillisOf(now))
	}
}

func TestTickToMilliDividesChangesByAWholeMillisecond(t *testing.T) {
	var c Clock
	for range 3 {
		before := c.Now(500)
		tick := c.TickToMilli(500)
		after := c.Now(500)

		if (tick%StampsPerMilli != 0) || (before >= tick) || (after <= tick) {
			t.Errorf("%d is no whole ms between %d and %d", tick, before, after)
		}
	}
}

func TestKindOfARecordWithSeveralChanges(t *testing.T) {
	const (
		renewal = ByClient | Redated
		edit    = ByClient | Outdates
		create  = edit | Anew
		set     = create | Blind
		late    = int64(lateBy/StampsPerMilli) + 1
	)

	for name, tc := range map[string]struct {
		flags []Flags
		apart int64 // ms
		want  changes.Kind
	}{
		"a write":                     {[]Flags{set}, 0, changes.Set},
		"a new collection":            {[]Flags{create}, 0, changes.Created},
		"an edit":                     {[]Flags{edit}, 0, changes.Changed},
		"renewals":                    {[]Flags{renewal, renewal}, late, changes.Renewed},
		"an edit and a renewal":       {[]Flags{edit, renewal}, 1, changes.Changed},
		"an edit and a write":         {[]Flags{edit, set}, 1, changes.Set},
		"a write and an edit":         {[]Flags{set, edit}, late - 1, changes.Set},
		"a write and a late edit":     {[]Flags{set, edit}, late, changes.Changed},
		"a write, then a collection":  {[]Flags{set, edit, create}, 1, changes.Created},
		"a collection, then a write":  {[]Flags{create, set}, 1, changes.Set},
		"a renewal, then an eviction": {[]Flags{renewal, 0}, 1, changes.Renewed},
	} {
		f := NewFollower(new(Clock), 1)
		for i, flags := range tc.flags {
			f.Note(0, changeOf("key", flags), 1+int64(i)*tc.apart)
		}

		if records, _ := takeAll(f, 0); (len(records) != 1) || (records[0].Kind() != tc.want) {
			t.Errorf("%s: the records are %+v, want one of kind %d", name, records, tc.want)
		}
	}
}
