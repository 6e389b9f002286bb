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

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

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
		"small cluster":   {accepted: true, limit: 3 * timing.PerMember, connections: 5},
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

			_, listed := s.accepted.Load(topology.NodeID{})
			if got := connections.Load(); got != tc.connections || listed {
				t.Errorf("%s: %d connections, want %d; still listed: %v", name, got, tc.connections, listed)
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

func TestCongestionExcusedAMachineThatWasGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		var dials atomic.Int32
		k := knocks{lag: new(timing.Peak), latest: map[string]knock{}, dial: func(ctx context.Context, _ string) (net.Conn, error) {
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
