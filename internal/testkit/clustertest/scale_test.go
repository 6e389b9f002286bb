package clustertest

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

var scaleNodes = flag.Int("nodes", 12, "the size of the cluster in TestMessagesGrewFasterThanTheCluster")

// meteredSim has replicas, and counts what its nodes send each other. Gossip is not among that.
type meteredSim struct {
	*Sim
	t *testing.T

	mu   sync.Mutex
	sent peerTraffic
}

type peerTraffic struct{ messages, asks, longAsks, relays, bytes, dials int }

type meteredConn struct {
	net.Conn
	s *meteredSim
}

func (c meteredConn) Write(b []byte) (int, error) {
	c.s.mu.Lock()
	c.s.sent.bytes += len(b)
	c.s.sent.messages += bytes.Count(b, []byte("\nRC."))
	c.s.sent.asks += bytes.Count(b, []byte("\nRC.RELEASE"))
	c.s.sent.longAsks += bytes.Count(b, []byte("\nLONG\r"))
	c.s.sent.relays += bytes.Count(b, []byte("\nRC.RELAY"))
	c.s.sent.dials += bytes.Count(b, []byte("\nRC.HELLO"))
	c.s.mu.Unlock()

	return c.Conn.Write(b)
}

func newMeteredSim(t *testing.T) *meteredSim {
	s := &meteredSim{Sim: NewSim(t), t: t}
	s.Change = func(o *node.Options) {
		o.Replicas = 1
		o.JoinTimeout = 10 * time.Second
		dial := o.Dialer
		o.Dialer = func(ctx context.Context, addr string) (net.Conn, error) {
			c, err := dial(ctx, addr)
			if err != nil {
				return nil, err
			}
			return meteredConn{c, s}, nil
		}
	}

	return s
}

// startTogether starts the nodes n0, n1, ... within a second.
func (s *meteredSim) startTogether(nodes int) {
	s.Add("n0")

	var wg sync.WaitGroup
	defer wg.Wait()
	for i := 1; i < nodes; i++ {
		n := s.Open(fmt.Sprint("n", i), nil, "n0:7001")
		wg.Go(func() {
			if err := n.Node.Start(s.t.Context()); err != nil {
				s.t.Error(err)
			}
		})
		<-time.After(time.Second / time.Duration(nodes))
	}
}

// restless tells whether a node has slots or copies to wait for.
func (s *meteredSim) restless(n *SimNode) bool {
	if n.dead {
		return false
	}

	v := n.Node.View()
	if v.Hash() != s.Nodes[0].Node.View().Hash() || slices.ContainsFunc(v.Members(), func(m topology.Member) bool { return m.Presence() < 1 }) {
		return true
	}

	self, _ := v.Index(s.ID(n.Name))
	info := s.Do(n.Name, "INFO", "replication").Text()

	return !strings.Contains(info, fmt.Sprintf("ringcache_replica_slots_complete:%d\r", v.OwnedBy(self)))
}

// measure counts from an event until the cluster is at rest.
func (s *meteredSim) measure(name string, event func()) peerTraffic {
	s.mu.Lock()
	s.sent = peerTraffic{}
	s.mu.Unlock()

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began := time.Now()

	event()
	for restless := true; restless; {
		<-time.After(100 * time.Millisecond)
		restless = slices.ContainsFunc(s.Nodes, s.restless)
		if time.Since(began) > 2*time.Minute {
			s.t.Fatalf("%s: the cluster does not settle", name)
		}
	}
	runtime.ReadMemStats(&after)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.t.Logf("%s: %.1f s, %+v, %d MiB allocated", name, time.Since(began).Seconds(), s.sent, (after.TotalAlloc-before.TotalAlloc)>>20)

	return s.sent
}

// With -v and -nodes, this prints what each node sends in a start, a kill and a join.
func TestMessagesGrewFasterThanTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMeteredSim(t)
		defer s.Close()

		nodes := *scaleNodes
		atMost := func(perPair int, name string, event func()) {
			if sent := s.measure(name, event); sent.messages > perPair*nodes*nodes {
				t.Errorf("%s: more than %d messages for each pair of nodes", name, perPair)
			}
		}

		atMost(45, "start", func() { s.startTogether(nodes) })
		for i := range 10 * nodes {
			s.Follow(2, "n0", "SET", strconv.Itoa(i), "value")
		}
		<-time.After(15 * time.Second)

		atMost(9, "idle", func() { <-time.After(10 * time.Second) })
		atMost(10, "kill", func() {
			s.Kill("n1")
			for _, n := range s.Nodes {
				if !n.dead {
					s.Rumours.Bury(s.ID(n.Name), s.ID("n1"))
				}
			}
			s.Rumours.Forget(s.ID("n1"))
		})
		atMost(40, "join", func() { s.Add("new", "n0") })
	})
}

// slowDown makes a round trip between the nodes n0, n1, ... take 1.2 s, and a handshake three of those.
func (s *meteredSim) slowDown(nodes int) {
	s.Net.Buffered = true // or bytes that are long on their way would miss their write deadline
	for i := range nodes * nodes {
		s.Net.Distance(fmt.Sprint("n", i/nodes), fmt.Sprint("n", i%nodes), 600*time.Millisecond)
	}
}

// Long agreements kept copies away for 11 s after the start. A join of a cluster with keys still needs them.
func TestSlowStartAskedForLongAgreements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMeteredSim(t)
		defer s.Close()

		const keys = 100
		s.slowDown(4)
		if sent := s.measure("start", func() { s.startTogether(3) }); sent.longAsks > 0 {
			t.Errorf("an empty cluster asked for %d long agreements", sent.longAsks)
		}

		for i := range keys {
			s.Follow(2, "n0", "SET", strconv.Itoa(i), "value")
		}
		if sent := s.measure("join", func() { s.Add("n3", "n0") }); sent.longAsks == 0 {
			t.Error("a slow join asked for no long agreement")
		}

		for i := range keys {
			if got, _ := s.Follow(2, "n0", "GET", strconv.Itoa(i)); got.Text() != "value" {
				t.Errorf("key %d: %v", i, got)
			}
		}
	})
}

func TestSlowNodesNeverSettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMeteredSim(t)
		defer s.Close()

		const nodes = 4
		s.slowDown(nodes)
		s.measure("start", func() { s.startTogether(nodes) })

		if sent := s.measure("idle", func() { <-time.After(10 * time.Second) }); sent.relays > 0 {
			t.Errorf("%d calls to slow nodes went through a third", sent.relays)
		}
	})
}
