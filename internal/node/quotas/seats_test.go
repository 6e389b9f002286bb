package quotas

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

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

// viewOf reads members such as "a b:warming c:weightless".
func viewOf(t *testing.T, text string) *topology.View {
	var members []topology.Member
	for word := range strings.FieldsSeq(text) {
		name, state, _ := strings.Cut(word, ":")
		m := topology.Member{ID: idOf(name), Host: name, Port: 7001, State: topology.Active, Weight: 1}

		switch state {
		case "warming":
			m.State = topology.Warming
			m.Progress = 0.5
		case "draining":
			m.State = topology.Draining
			m.Progress = 0.5
		case "weightless":
			m.Weight = 0
		}
		members = append(members, m)
	}

	v, err := place(members)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestWhoIsAway(t *testing.T) {
	removed := func(m *topology.Member) bool { return m.Host == "removed" }

	for views, want := range map[string]string{
		"a b c; a b":                         "a b c?",
		"a b c; a b c:draining":              "a b c?",
		"a b c; a b; a b c:warming":          "a b c?",
		"a b c; a b; a b c":                  "a b c",
		"a b c; a b c:weightless":            "a b c?",
		"a b c; a b; a b d:warming":          "a b d?",
		"a b c; a b; a b d":                  "a b d",
		"a b c; a b; a b d; a b c d":         "a b d c",
		"a b c; a b; a; a d":                 "a b? d",
		"a b c; a b; a b d:weightless":       "a b c?",
		"a b; a b c:warming; a b":            "a b",
		"a removed; a removed:draining; a":   "a",
		"a removed; a removed:weightless; a": "a",
	} {
		var all seating
		now := time.Now()
		for text := range strings.SplitSeq(views, ";") {
			now = now.Add(time.Second)
			all = all.after(viewOf(t, text), now, removed)
		}

		var got []string
		for _, h := range all {
			got = append(got, h.Host+map[bool]string{true: "?"}[h.isAway()])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %s", views, got, want)
		}
	}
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
		LeftForGood: func(*topology.Member) bool { return false }, Removed: func() bool { return false }, Now: func() time.Time { return f.now },
	})
	return f
}

func (f *fixture) isGrown() bool {
	f.review()
	c := f.o.Engine.KeyClasses()[0]

	return c.Quota > c.UsualQuota*5/4
}

func TestGrowthOutlastsAnHourOnlyWhileAClassDependsOnIt(t *testing.T) {
	for keys, stays := range map[int]bool{300: false, 750: true, 2000: false} {
		f := newFixture(t, "")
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
		"\ufeff" + string(stored):      3,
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
