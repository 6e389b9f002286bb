package clustertest

import (
	"bytes"
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// lateConn lets a test decide what becomes of each Ask that is written to it.
type lateConn struct {
	net.Conn
	hold func() error
}

func (c lateConn) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("RC.RELEASE")) {
		if err := c.hold(); err != nil {
			return 0, err
		}
	}

	return c.Conn.Write(b)
}

// holdAsks calls hold before each Ask that the node with these options sends.
func holdAsks(o *node.Options, hold func(to string) error) {
	dial := o.Dialer
	o.Dialer = func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}

		return lateConn{conn, func() error { return hold(addr) }}, nil
	}
}

func TestClusterThatSaysItIsReplicatedAfterALongAgreementSurvivesACrash(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		var delay atomic.Int64
		s.Change = func(o *node.Options) {
			o.Replicas = 1
			if o.Host == "a" {
				holdAsks(o, func(string) error {
					time.Sleep(time.Duration(delay.Load()))
					return nil
				})
			}
		}
		filled(t, s, "a", "b", "c")
		keys := s.keys()

		// Slow answers make a ask for long agreements. It dies just after c has given one.
		delay.Store(int64(1300 * time.Millisecond))
		if err := s.Get("a").Node.SetWeight(3); err != nil {
			t.Fatal(err)
		}
		for began := time.Now(); !s.Get("c").Node.Barrier().Promised(s.ID("a")); time.Sleep(10 * time.Millisecond) {
			if time.Since(began) > time.Minute {
				t.Fatal("want a long agreement of c")
			}
		}
		s.Kill("a")
		killed := time.Now()

		time.Sleep(3 * time.Second)
		for controlapi.Unreplicated(ringOf[[]controlapi.Node](t, s, "b", "NODES")) != "" {
			if time.Since(killed) > time.Minute {
				t.Fatal("want complete replicas within a minute of the crash")
			}
			time.Sleep(100 * time.Millisecond)
		}

		s.Kill("b")
		time.Sleep(15 * time.Second)
		if got := s.keys(); got != keys {
			t.Errorf("want all %d keys after a crash that follows the wait; %d are left", keys, got)
		}
	})
}

func TestFindingNamesTheMemberThatSlotsWaitFor(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		var refuses atomic.Bool
		s.Change = func(o *node.Options) {
			if o.Host == "a" {
				holdAsks(o, func(to string) error {
					if refuses.Load() && (to == "c:7001") {
						return net.ErrClosed
					}
					return nil
				})
			}
		}
		filled(t, s, "a", "b", "c")

		waiting := func() string {
			report, err := s.Get("b").Node.Collector().ClusterReport(0)
			if err != nil {
				t.Fatal(err)
			}

			for _, f := range append([]diagnose.Finding{report.TopFinding}, report.Also...) {
				if f.Rule == "waiting" {
					return f.Title.EN
				}
			}
			return ""
		}

		refuses.Store(true)
		if err := s.Get("a").Node.SetWeight(3); err != nil {
			t.Fatal(err)
		}

		time.Sleep(55 * time.Second)
		if title := waiting(); title != "" {
			t.Errorf("want no finding within the first minute: %s", title)
		}

		time.Sleep(15 * time.Second)
		if title := waiting(); !strings.HasPrefix(title, "a:7001 ") || !strings.HasSuffix(title, " c:7001") {
			t.Errorf("want a finding that a waits for c; it is %q", title)
		}

		refuses.Store(false)
		time.Sleep(30 * time.Second)
		if title := waiting(); title != "" {
			t.Errorf("want no finding once c has agreed: %s", title)
		}
	})
}
