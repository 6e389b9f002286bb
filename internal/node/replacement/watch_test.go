package replacement

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// unansweredBarrier is a barrier whose members never agree.
type unansweredBarrier struct{ busyUntil atomic.Int64 }

func (b *unansweredBarrier) busyFor(d time.Duration) { b.busyUntil.Store(time.Now().Add(d).UnixNano()) }

func (b *unansweredBarrier) Counts() handoff.Counts {
	<-time.After(time.Until(time.Unix(0, b.busyUntil.Load())))

	return handoff.Counts{Unconfirmed: true}
}

func (*unansweredBarrier) Recheck(time.Duration)    {}
func (*unansweredBarrier) Changed() <-chan struct{} { return nil }

// fixture is the Watch of member 1, on a network that ignores every dial.
type fixture struct {
	*Watch
	Conns
	t *testing.T

	barrier     unansweredBarrier
	frozen      atomic.Int64 // by how much its clock is ahead
	reconnected []string

	published sync.Mutex
	view      *topology.View
	members   []membership.Peer
}

func newFixture(t *testing.T, others ...membership.Health) *fixture {
	f := &fixture{t: t}
	f.Watch = NewWatch(Parts{
		Self:   handoff.Peer{ID: member(1).ID, Boot: 1},
		Gate:   NewGate(selfcheck.NewClock(func() time.Time { return time.Now().Add(time.Duration(f.frozen.Load())) }), 0),
		Logger: slog.New(slog.DiscardHandler),
		Published: func() (*topology.View, []membership.Peer) {
			f.published.Lock()
			defer f.published.Unlock()

			return f.view, f.members
		},
		Membership:   func() Membership { return nil },
		Barrier:      &f.barrier,
		Conns:        f,
		AwaitScripts: func() {},
		OnAbsence:    func(Absence) {},
	})
	f.see(others...)

	return f
}

func (f *fixture) run() *fixture {
	var running sync.WaitGroup
	f.t.Cleanup(running.Wait)
	running.Go(func() { f.Run(f.t.Context()) })
	synctest.Wait()

	return f
}

func (f *fixture) freeze(d time.Duration) { f.frozen.Add(int64(d)) }

func (f *fixture) ReconnectTo(addr string) { f.reconnected = append(f.reconnected, addr) }

func (*fixture) DialAnew(ctx context.Context, _ topology.Member) (*respclient.Conn, error) {
	<-ctx.Done()

	return nil, ctx.Err()
}

// see publishes the health of the members from 2 on.
func (f *fixture) see(others ...membership.Health) {
	members, peers := clusterOf(others...)
	next, err := topology.NewView(topology.Params{}, nil, members, nil)
	if err != nil {
		f.t.Fatal(err)
	}
	if f.view != nil {
		f.Follow(f.view, next, peers)
	}

	f.published.Lock()
	f.view = next
	f.members = peers
	f.published.Unlock()

	f.Adopted()
}

func TestDroppedMemberIsAWitnessUntilItIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, alive, alive)
		third := handoff.Peer{ID: member(3).ID, Boot: 1}
		began := time.Now()
		pass(time.Second)

		f.see(alive, dead)
		if !f.HasLeft(third.ID) || !f.SplitSince(began) || !slices.Equal(f.machine.witnesses(), []topology.Member{member(2), member(3)}) {
			t.Errorf("want the third member to have left in a split, and to be among the witnesses %v", f.machine.witnesses())
		}

		f.see(alive, alive)
		pass(time.Second)
		if f.HasLeft(third.ID) || (len(f.machine.witnesses()) != 2) || !slices.Equal(f.reconnected, []string{"host:7003"}) {
			t.Errorf("want it back once among %v, and on new connections; those to %v are new", f.machine.witnesses(), f.reconnected)
		}
		if back, stayed := f.Tenure(third), f.Tenure(handoff.Peer{ID: member(2).ID, Boot: 1}); (back != 1000) || (stayed != math.MaxInt64) {
			t.Errorf("the tenures are %d and %d ms, want a second and for ever", back, stayed)
		}
	})
}

func TestSuspicionOfMostMembersIsAnAbsenceIfItLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, alive, alive).run()
		for lasts, want := range map[time.Duration]bool{time.Second: false, defaultHoldDown: true} {
			began := time.Now()
			f.see(suspect, suspect)
			if _, ended := f.EndedAbsence(defaultHoldDown); ended || !f.SuspectsMost() {
				t.Error("want the absence to go on")
			}

			pass(lasts)
			f.see(alive, suspect)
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
		r := Report{asked: len(c.says)}
		for _, says := range c.says {
			r.said[says]++
		}

		if (r.Kept() != c.kept) || (r.Replaced() != c.replaced) {
			t.Errorf("the answers %v mean kept %v and replaced %v, want %v and %v", c.says, r.Kept(), r.Replaced(), c.kept, c.replaced)
		}
	}
}
