package extension

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/testkit/faulty"
	"github.com/ringcache/ringcache/stats"
)

// bench is a Reporter, and all that it looks at.
type bench struct {
	*Reporter
	t      *testing.T
	view   *topology.View
	panics int64
	first  *engine.PolicyPanic
	now    int64
	log    bytes.Buffer
}

func newBench(t *testing.T, bug faulty.Placement) *bench {
	placer, err := NewPlacer(topology.Params{Placement: bug.Name()}, setting.OwnPlacement(bug))
	if err != nil {
		t.Fatal(err)
	}

	b := &bench{t: t, now: 1000}
	b.Reporter = NewReporter(Options{
		Placer:       placer,
		View:         func() *topology.View { return b.view },
		PolicyPanics: func() (int64, *engine.PolicyPanic) { return b.panics, b.first },
		Now:          func() int64 { return b.now },
		Logger:       slog.New(slog.NewTextHandler(&b.log, nil)),
	})
	b.place("eu", "eu", "us")

	return b
}

// place makes a View with a member in each of the zones, and asks it for all successors.
func (b *bench) place(zones ...string) {
	var members []topology.Member
	for i, zone := range zones {
		members = append(members, topology.Member{ID: topology.NodeID{byte(i + 1)}, State: topology.Active, Weight: 1, Zone: zone, Host: "h"})
	}

	var err error
	b.view, err = b.o.Placer.View(members, nil)
	if err != nil {
		b.t.Fatal(err)
	}
	for slot := range uint16(ring.Slots) {
		b.view.Successor(slot)
	}

	b.Tick()
}

func (b *bench) figures() stats.OwnCode {
	var st stats.Node
	b.addFigures(&st, nil)

	return st.OwnCode
}

func TestTheFaultOfAPlacementFollowsTheMembers(t *testing.T) {
	many := append(strings.Fields(strings.Repeat("us ", 12)), "eu") // their successors are computed together

	for name, c := range map[string]struct {
		bug             faulty.Placement
		zones           []string
		fault           string
		owned, fallback int
	}{
		"no node in the zone":      {faulty.Panics, []string{"us", "us"}, diagnose.PlacementPanics, ring.Slots, ring.Slots},
		"one node in the zone":     {faulty.Panics, []string{"eu", "us"}, diagnose.PlacementPanicsForReplicas, ring.Slots, 0},
		"one of many":              {faulty.Panics, many, diagnose.PlacementPanicsForReplicas, ring.Slots, 0},
		"slots left":               {faulty.Leaves, []string{"us", "us"}, diagnose.PlacementFilled, ring.Slots, faulty.ZoneSlots},
		"slots that would be left": {faulty.Leaves, []string{"eu", "us"}, "", ring.Slots, 0},
	} {
		b := newBench(t, c.bug)

		b.place(c.zones...)
		if fault := b.Faults().Placement; fault != c.fault || b.view.Owned() != c.owned || b.figures().FallbackSlots != c.fallback {
			t.Errorf("%s: the fault is %q, with %d owned slots and %+v; want %+v", name, fault, b.view.Owned(), b.figures(), c)
		}

		b.place("eu", "eu", "us")
		if b.Faults() != (diagnose.OwnCode{}) || b.figures().FallbackSlots != 0 {
			t.Errorf("%s: with the zone back there is still %+v, and %+v", name, b.Faults(), b.figures())
		}
	}
}

func TestOnlyTheFirstPanicOfAPlacementIsLoggedWithItsStack(t *testing.T) {
	b := newBench(t, faulty.Panics)

	b.place("us")
	b.place("us", "us")
	if stacks := strings.Count(b.log.String(), "faulty.Placement.PlaceInZones"); stacks != 1 || b.figures().PlacementFaults < 2 {
		t.Errorf("%d stacks are logged for %d panics, want one for several:\n%s", stacks, b.figures().PlacementFaults, &b.log)
	}
}

func TestAPolicyIsReportedFromItsFirstPanicUntilAnHourAfterItsLast(t *testing.T) {
	b := newBench(t, faulty.Leaves)
	began := b.now
	b.first = &engine.PolicyPanic{Method: "Class", Value: "out of range", Stack: "the stack"}

	for b.panics < 3 {
		b.panics++
		b.Tick()
		b.now += policyFindingFor - 1
	}
	b.Tick()
	if since := b.Faults().PolicyPanicsSinceMS; since != began || b.figures().PolicyFaults != 3 || strings.Count(b.log.String(), "the stack") != 1 {
		t.Errorf("it is reported since %d with %+v; want %d, three panics and one stack:\n%s", since, b.figures(), began, &b.log)
	}

	b.now++
	b.Tick()
	if b.Faults() != (diagnose.OwnCode{}) {
		t.Errorf("an hour later there is still %+v", b.Faults())
	}
}
