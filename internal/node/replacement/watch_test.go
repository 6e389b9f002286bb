package replacement

import (
	"context"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

func member(i int) topology.Member {
	return topology.Member{ID: topology.NodeID{byte(i)}, Boot: 1, State: topology.Active, Weight: 1, Host: "host", Port: uint16(7000 + i)}
}

// fixture is the Watch of member 1, without a network.
type fixture struct {
	*Watch
	Conns
	t *testing.T

	view        *topology.View
	members     []membership.Peer
	reconnected []string
}

func newFixture(t *testing.T, others ...membership.Health) *fixture {
	f := &fixture{t: t}
	f.Watch = NewWatch(Parts{
		Self:      handoff.Peer{ID: member(1).ID, Boot: 1},
		Gate:      NewGate(selfcheck.NewClock(time.Now), 0),
		Published: func() (*topology.View, []membership.Peer) { return f.view, f.members },
		Conns:     f,
	})
	f.see(others...)

	return f
}

func (f *fixture) ReconnectTo(addr string) { f.reconnected = append(f.reconnected, addr) }

// see publishes the health of the members from 2 on.
func (f *fixture) see(others ...membership.Health) {
	var living []topology.Member
	f.members = nil
	for i, health := range slices.Insert(others, 0, membership.Alive) {
		f.members = append(f.members, membership.Peer{Member: member(i + 1), Health: health})
		if health != membership.Dead {
			living = append(living, member(i+1))
		}
	}

	next, err := topology.NewView(topology.Params{}, nil, living, nil)
	if err != nil {
		f.t.Fatal(err)
	}
	if f.view != nil {
		f.Follow(f.view, next, f.members)
	}
	f.view = next
}

func TestDroppedMemberIsAWitnessUntilItIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, membership.Alive, membership.Alive)
		third := handoff.Peer{ID: member(3).ID, Boot: 1}
		began := time.Now()
		pass(time.Second)

		f.see(membership.Alive, membership.Dead)
		if !f.HasLeft(third.ID) || !f.SplitSince(began) || !slices.Equal(f.witnesses(), []topology.Member{member(2), member(3)}) {
			t.Errorf("want the third member to have left in a split, and to be among the witnesses %v", f.witnesses())
		}

		f.see(membership.Alive, membership.Alive)
		pass(time.Second)
		if f.HasLeft(third.ID) || (len(f.witnesses()) != 2) || !slices.Equal(f.reconnected, []string{"host:7003"}) {
			t.Errorf("want it back once among %v, and on new connections; those to %v are new", f.witnesses(), f.reconnected)
		}
		if back, stayed := f.Tenure(third), f.Tenure(handoff.Peer{ID: member(2).ID, Boot: 1}); (back != 1000) || (stayed != math.MaxInt64) {
			t.Errorf("the tenures are %d and %d ms, want a second and for ever", back, stayed)
		}
	})
}

func TestSuspicionOfMostMembersIsAnAbsenceIfItLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, membership.Alive, membership.Alive)
		for lasts, want := range map[time.Duration]bool{time.Second: false, defaultHoldDown: true} {
			began := time.Now()
			f.see(membership.Suspect, membership.Suspect)
			if _, ended := f.EndedAbsence(defaultHoldDown); ended || !f.SuspectsMost() {
				t.Error("want the absence to go on")
			}

			pass(lasts)
			f.see(membership.Alive, membership.Suspect)
			if since, ended := f.EndedAbsence(defaultHoldDown); (ended != want) || !since.Equal(began) {
				t.Errorf("a suspicion of %v is reported: %v, since %v; want %v, since %v", lasts, ended, since, want, began)
			}
		}
	})
}

func TestOneObjectionOutweighsAMajority(t *testing.T) {
	for _, c := range []struct {
		says           []testimony
		kept, replaced bool
	}{
		{},
		{says: []testimony{placeUnknown, placeUnknown}},
		{says: []testimony{placeKept, placeUnknown}, kept: true},
		{says: []testimony{placeKept, placeUnknown, placeUnknown}},
		{says: []testimony{placeKept, placeKept, placeTaken}, replaced: true},
	} {
		var witnesses []topology.Member
		for i := range c.says {
			witnesses = append(witnesses, member(i))
		}

		p := beginPoll(t.Context(), time.Hour, time.Time{}, witnesses, func(_ context.Context, m topology.Member, _ time.Time) testimony {
			return c.says[m.ID[0]]
		})
		for p.open() > 0 {
			p.answers = append(p.answers, <-p.arrivals)
		}
		p.end()

		if (p.Kept() != c.kept) || (p.Replaced() != c.replaced) {
			t.Errorf("the answers %v mean kept %v and replaced %v, want %v and %v", c.says, p.Kept(), p.Replaced(), c.kept, c.replaced)
		}
	}
}
