package quotas

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/absence"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func idOf(name string) (id topology.NodeID) {
	copy(id[:], name)
	return id
}

func place(members []topology.Member) (*topology.View, error) {
	return topology.NewView(topology.Params{}, nil, members, nil)
}

// viewOf reads members such as "a b".
func viewOf(t *testing.T, text string) *topology.View {
	var members []topology.Member
	for name := range strings.FieldsSeq(text) {
		members = append(members, topology.Member{ID: idOf(name), Host: name, Port: 7001, State: topology.Active, Weight: 1})
	}

	v, err := place(members)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// fixture is the service of the member a, without its loop.
type fixture struct {
	*Service
	now time.Time
}

func newFixture(t *testing.T, dir string) *fixture {
	classes, _ := keyclass.ParseAll([]string{"logins high s:*"})
	e, err := engine.New(engine.Options{MaxBytes: 4 << 20, NoBackground: true, Seed: 1, KeyClasses: classes, Now: func() int64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { e.Close() })

	f := &fixture{now: time.Now()}
	f.Service = New(t.Context(), Options{
		ID: idOf("a"), Cluster: "test", DataDir: dir, Engine: e, Place: place, Logger: slog.New(slog.DiscardHandler),
		Absent: new(absence.Record), Removed: func() bool { return false }, Now: func() time.Time { return f.now },
	})
	return f
}

func (f *fixture) isGrown() bool {
	f.review()
	c := f.o.Engine.KeyClasses()[0]

	return c.Quota > c.UsualQuota*5/4
}

// Follow takes a View as a node does.
func (f *fixture) Follow(v *topology.View) {
	f.o.Absent.Follow(v, f.now, func(*topology.Member) absence.Reason { return absence.Stopped })
	f.Service.Follow(v)
}

// withoutC is a fixture that has sessions of 1000 bytes, and whose member c has just gone.
func withoutC(t *testing.T, dir string, keys int) *fixture {
	f := newFixture(t, dir)
	f.Follow(viewOf(t, "a b c"))
	v := viewOf(t, "a b")
	f.Follow(v)

	for slot := uint16(0); keys > 0; slot += 7 {
		slot %= engine.Slots
		if v.OwnerID(slot) != f.o.ID {
			continue
		}

		f.o.Engine.SetServing(slot, true)
		if err := f.o.Engine.Set(slot, fmt.Append(nil, "s:", keys), make([]byte, 1000), 0); err != nil {
			t.Fatal(err)
		}
		keys--
	}

	return f
}

func TestForgettingEndsTheGrowthOnlyIfTheUsualQuotaIsEnough(t *testing.T) {
	for keys, stays := range map[int]bool{300: false, 750: true, 2000: true} {
		f := withoutC(t, "", keys)
		f.o.Absent.Note(event.Forgotten, idOf("c").String())
		if !f.isGrown() {
			t.Error("the growth has ended while keys may be arriving")
		}

		f.now = f.now.Add(arrivalsTake)
		if f.isGrown() != stays {
			t.Errorf("with %d keys: %+v", keys, f.o.Engine.KeyClasses())
		}
	}
}

func TestSeatStaysForgottenAfterARestart(t *testing.T) {
	dir := t.TempDir()
	f := withoutC(t, dir, 750)
	f.o.Absent.Note(event.Forgotten, idOf("c").String())
	f.storeSeats()

	next := newFixture(t, dir)
	next.Follow(viewOf(t, "a b"))
	if !next.isGrown() {
		t.Error("the quota has no room for the saved sessions")
	}

	next.now = next.now.Add(arrivalsTake)
	if next.isGrown() {
		t.Error("the quota stays grown without sessions")
	}
}

func TestForgottenSeatWentBeforeAJoinerHadItsSessions(t *testing.T) {
	dir := t.TempDir()
	f := withoutC(t, dir, 750)
	f.o.Absent.Note(event.Forgotten, idOf("c").String())
	f.storeSeats()

	members := slices.Clone(viewOf(t, "a b").Members())
	members[0].State = topology.Warming
	members[0].Progress = 0.1
	joining, err := place(members)
	if err != nil {
		t.Fatal(err)
	}

	next := newFixture(t, dir)
	next.Follow(joining)
	next.now = next.now.Add(5 * arrivalsTake)
	next.review()

	next.Follow(viewOf(t, "a b"))
	if !next.isGrown() {
		t.Error("the quota has no room for the sessions that arrive")
	}
}

// Release 0341ae5f writes these bytes. It reads them, and ignores further fields.
func TestSeatsFileKeepsItsFormat(t *testing.T) {
	seatOf := func(name string) string {
		return fmt.Sprintf(`{"id":"%s","host":"%s","port":7001,"zone":"","weight":1}`, idOf(name), name)
	}
	want := fmt.Sprintf(`{"format":1,"id":"%s","cluster":"test","seats":[%s,%s,%s]}`+"\n", idOf("a"), seatOf("a"), seatOf("b"), seatOf("c"))

	f := withoutC(t, t.TempDir(), 0)
	f.storeSeats()
	if got, err := os.ReadFile(f.path()); string(got) != want {
		t.Errorf("%s, %v; want %s", got, err, want)
	}
}

func TestGrowthOutlastsAnHourOnlyWhileAClassDependsOnIt(t *testing.T) {
	for keys, stays := range map[int]bool{300: false, 750: true, 2000: false} {
		f := withoutC(t, "", keys)

		f.now = f.now.Add(awaitedFor - time.Second)
		if !f.isGrown() {
			t.Error("the quota has not grown")
		}

		f.now = f.now.Add(time.Second)
		if f.isGrown() != stays {
			t.Errorf("after an hour: %+v", f.o.Engine.KeyClasses())
		}
	}
}

func TestSeatsOutlastARestartButNotDamage(t *testing.T) {
	dir := t.TempDir()
	f := newFixture(t, dir)
	f.Follow(viewOf(t, "a b c"))
	f.storeSeats()

	stored, err := os.ReadFile(f.path())
	if err != nil {
		t.Fatal(err)
	}

	for text, seats := range map[string]int{
		string(stored):                 3,
		string(stored[:len(stored)/2]): 0,
		strings.Replace(string(stored), `"test"`, `"other"`, 1):                    0,
		strings.Replace(string(stored), `"format":1`, `"format":2`, 1):             0,
		strings.Replace(string(stored), `"weight":1`, `"weight":-1`, 1):            2,
		strings.Replace(string(stored), idOf("c").String(), idOf("b").String(), 1): 2,
	} {
		if err := os.WriteFile(f.path(), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}

		next := newFixture(t, dir)
		if got := next.seats(); len(got) != seats || (seats == 3 && !slices.Equal(got, f.seats())) {
			t.Errorf("%s gives %+v", text, got)
		}

		next.Follow(viewOf(t, "a b"))
		if next.isGrown() != (len(next.seats()) == 3) {
			t.Errorf("%s gives %+v", text, next.o.Engine.KeyClasses())
		}
	}
}
