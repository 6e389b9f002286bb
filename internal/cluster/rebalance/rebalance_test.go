package rebalance

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// fakeNode is a node whose moves a test sets.
type fakeNode struct {
	windows, exported atomic.Int64
	pressure          atomic.Int64 // per cent
	members           []topology.Member
}

func newFake(t *testing.T) (*Stepper, *fakeNode) {
	f := &fakeNode{members: []topology.Member{member(1, "a", topology.Active)}}
	var view *topology.View
	return New(Options{
		Self:    func() topology.Member { return f.members[0] },
		Changed: new(await.Broadcast).Changed,
		Moves: func() Moves {
			return Moves{Importing: int(f.windows.Load()), Exporting: int(f.exported.Load()), PullShare: float64(f.pressure.Load()) / 100}
		},
		View: func() *topology.View {
			if view == nil || view.Len() != len(f.members) {
				var err error
				if view, err = topology.NewView(topology.Params{}, nil, f.members, nil); err != nil {
					t.Fatal(err)
				}
			}
			return view
		},
	}), f
}

// awaited runs awaitStep and returns how long it took, in virtual time.
func awaited(t *testing.T, n *Stepper, limit time.Duration, last bool) time.Duration {
	t.Helper()
	began := time.Now()
	if !n.awaitStep(t.Context(), began.Add(limit), last) {
		t.Error("the change is over")
	}
	return time.Since(began)
}

// The next step is taken when content has come, or the requests that wait for it
// are within the budget, or the time of the step is over.
func TestPaceOfSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, f := newFake(t)
		if took := awaited(t, n, time.Hour, false); took != 0 {
			t.Errorf("without content a step took %v", took)
		}
		f.windows.Store(100)
		if took := awaited(t, n, time.Hour, true); took != 0 {
			t.Errorf("the last step took %v", took)
		}
		if took := awaited(t, n, time.Hour, false); took < stepPause || took > stepPause+2*pollEvery {
			t.Errorf("within the budget a step took %v", took)
		}
		f.pressure.Store(6)
		if took := awaited(t, n, 7*time.Second, false); took != 7*time.Second {
			t.Errorf("above the budget a step took %v", took)
		}
		time.AfterFunc(3*time.Second, func() { f.pressure.Store(5) })
		if took := awaited(t, n, time.Hour, false); took < 3*time.Second || took > 3*time.Second+2*pollEvery {
			t.Errorf("a step took %v, the pressure falls after 3 s", took)
		}
		f.pressure.Store(6)
		time.AfterFunc(2*time.Second, func() { f.windows.Store(0) })
		if took := awaited(t, n, time.Hour, false); took < 2*time.Second || took > 2*time.Second+2*pollEvery {
			t.Errorf("a step took %v, the windows close after 2 s", took)
		}
		f.exported.Store(1) // a change of weight gives slots up as well
		if took := awaited(t, n, 7*time.Second, false); took != 7*time.Second {
			t.Errorf("a step with content that others fetch took %v", took)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if n.awaitStep(ctx, time.Now().Add(time.Hour), false) {
			t.Error("a change that was ended goes on")
		}
	})
}

// A drain waits for takers until its time is over, unless it is in a hurry.
func TestAwaitFetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, f := newFake(t)
		f.exported.Store(1)
		wait := func() time.Duration {
			began := time.Now()
			n.awaitFetched(t.Context(), began.Add(time.Minute))
			return time.Since(began)
		}
		if took := wait(); took != 0 {
			t.Errorf("without anybody who stays it took %v", took)
		}
		f.members = append(f.members, member(2, "b", topology.Active))
		if took := wait(); took != time.Minute {
			t.Errorf("with takers that do not come it took %v", took)
		}
		time.AfterFunc(time.Second, func() { f.exported.Store(0) })
		if took := wait(); took < time.Second || took > time.Second+2*pollEvery {
			t.Errorf("with takers that end after a second it took %v", took)
		}
		f.exported.Store(1)
		n.Hurry()
		if took := wait(); took != 0 {
			t.Errorf("in a hurry it took %v", took)
		}
	})
}

func TestJoinUnderOverloadBroughtNoRelief(t *testing.T) {
	for emptying, want := range map[time.Duration]int{0: 8, time.Second: 1, 12 * time.Second: 3, time.Hour: 8} {
		synctest.Test(t, func(t *testing.T) {
			n, f := newFake(t)
			defer n.Stop()

			var steps atomic.Int64
			f.members = []topology.Member{member(1, "a", topology.Warming), member(2, "b", topology.Active)}
			n.o.Steps = 8
			n.o.Now = time.Now
			n.o.Logger = slog.New(slog.DiscardHandler)
			n.o.Announce = func(change func(*topology.Member)) error {
				change(&f.members[0])
				steps.Add(1)
				return nil
			}

			n.Join(emptying)
			<-time.After(time.Minute)
			if got := steps.Load(); got != int64(want) || f.members[0].State != topology.Active {
				t.Errorf("with entries for %v it is %v after %d steps, want %d", emptying, f.members[0].State, got, want)
			}
		})
	}
}
