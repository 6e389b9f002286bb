package peer

import (
	"context"
	"errors"
	"net"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

func TestCongestionNeedsManySlowMembersAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c congestion
		for i, step := range []struct {
			member byte
			took   time.Duration
			want   bool
		}{
			{1, time.Second, false}, {1, time.Second, false}, {2, time.Second, false}, {3, time.Second, false},
			{4, time.Second, true}, {5, 0, true}, {4, 0, false}, {5, time.Second, true},
		} {
			c.note(topology.NodeID{step.member}, time.Now().Add(-step.took))
			if c.lasts() != step.want {
				t.Errorf("step %d: congested is not %v", i, step.want)
			}
			if c.starves() != (i >= 2) {
				t.Errorf("step %d: calls wait longer, or do not, whether or not a second member is slow", i)
			}
		}

		<-time.After(congestedFor)
		if c.lasts() || c.starves() {
			t.Error("silence passes for congestion")
		}
	})
}

// Five probes begin a second apart, and each connection takes 6 s.
func TestProbesKeptASlowMemberShakingHands(t *testing.T) {
	broken := errors.New("broken")
	for name, tc := range map[string]struct {
		accepted    bool
		limit       time.Duration
		restarts    uint64
		result      error
		connections int32
	}{
		"slow":            {accepted: true, limit: 10 * time.Second, connections: 1},
		"cut off":         {limit: 10 * time.Second, connections: 5},
		"small cluster":   {accepted: true, limit: 3 * openingEach, connections: 5},
		"other processes": {accepted: true, limit: 10 * time.Second, restarts: 1, connections: 5},
		"failing":         {accepted: true, limit: 10 * time.Second, result: broken, connections: 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			var connections atomic.Int32
			probe := func(ctx context.Context) error {
				connections.Add(1)
				if tc.accepted {
					httptrace.ContextClientTrace(ctx).ConnectDone("", "", nil)
				}
				<-time.After(6 * time.Second)

				return tc.result
			}

			var s openings
			var probes sync.WaitGroup
			for i := range uint64(5) {
				probes.Go(func() {
					if err := s.share(t.Context(), topology.Member{Boot: i * tc.restarts}, tc.limit, probe); !errors.Is(err, tc.result) {
						t.Errorf("%s: probe %d: %v", name, i, err)
					}
				})
				<-time.After(time.Second)
			}
			probes.Wait()

			if got := connections.Load(); got != tc.connections || len(s.accepted) > 0 {
				t.Errorf("%s: %d connections, want %d; %d are still listed", name, got, tc.connections, len(s.accepted))
			}
		})
	}
}

func TestRealDialTellsThatItWasAccepted(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()

	var s openings
	err = s.share(t.Context(), topology.Member{}, time.Hour, func(ctx context.Context) error {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", listener.Addr().String())
		if err != nil {
			return err
		}
		if s.find(topology.Member{}, time.Hour) == nil {
			t.Error("the next probe would not wait for this one")
		}

		return c.Close()
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestCongestionHidesNoCutForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c congestion
		member := topology.NodeID{1}
		timesOut := func() (excused bool) {
			began := time.Now()
			<-time.After(laneWait)

			return c.excuses(member, began)
		}

		for range congestedPatience/laneWait - 1 {
			if !timesOut() {
				t.Error("a short silence passes for a cut")
			}
		}
		if timesOut() {
			t.Error("a long one does not")
		}

		c.note(member, time.Now())
		if !timesOut() {
			t.Error("a silence has outlasted an answer")
		}
	})
}

func TestCongestionExcusedAMachineThatWasGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		var dials atomic.Int32
		k := knocks{latest: map[string]knock{}, dial: func(ctx context.Context, _ string) (net.Conn, error) {
			dials.Add(1)
			if cut.Load() {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			c, _ := net.Pipe()

			return c, nil
		}}
		defer k.close()

		for _, isCut := range []bool{true, true, false, false, true} {
			cut.Store(isCut)
			k.accepted(t.Context(), "member")
			<-time.After(time.Second)

			if k.accepted(t.Context(), "member") == isCut {
				t.Errorf("cut %v is not known after a second", isCut)
			}
			if got := dials.Swap(0); got != 1 {
				t.Errorf("%d knocks in a second", got)
			}
			<-time.After(knockEvery)
		}
	})
}
