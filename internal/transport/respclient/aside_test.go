package respclient

import (
	"io"
	"net"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

const (
	asideTimeout = 100 * time.Millisecond
	asideStall   = 2 * time.Second
)

// asideScene is one Pipeline to one node. That refuses "LOOKUP id duration" once, as it does a script that it lacks.
// The repetition takes so long, or for ever with 0.
type asideScene struct {
	node *fakeNode
	p    *Pipeline
}

func withAsides(t *testing.T, test func(asideScene)) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster(t, 1)
		defer cluster.close()
		router := cluster.router(nil)
		defer router.Close()
		learnTable(t, router)

		node := cluster.nodes[0]
		refused := map[string]bool{}
		script := func(args []string) *act {
			switch {
			case args[0] == "CLIENT":
				return &act{reply: "+OK\r\n"}
			case args[0] != "LOOKUP":
				return nil
			case !refused[args[1]]:
				refused[args[1]] = true
				return &act{reply: "-TRYAGAIN slot 0 " + replycode.AwaitsScript + "\r\n"}
			}

			takes, _ := time.ParseDuration(args[2])
			return &act{reply: "+OK\r\n", delay: takes, hang: takes == 0}
		}
		node.set(func() { node.script = script })

		m := NewMux(noAdoption, time.Now())
		defer m.Close()
		conn := Options{Dialer: cluster.net.Dialer("client"), StallAfter: asideStall}

		test(asideScene{node, m.NewPipeline(PipelineOptions{Conn: conn, Router: router, Ordered: true})})
	})
}

func noAdoption(net.Conn, func()) io.ReadWriteCloser { return nil }

// outcome is closed when its call has ended.
type outcome chan struct{}

func (o outcome) Receive([]byte, error) { close(o) }

// send submits a call of slot 0, and lets a few ticks pass.
func (s asideScene) send(sender int, args ...string) outcome {
	m := s.p.m
	ended := make(outcome)

	m.Lock()
	s.p.Submit(&Call{Bytes: encode(args...), To: ended, Sender: uint64(sender), Deadline: time.Since(m.epoch) + asideTimeout})
	m.Flush()
	m.Unlock()

	time.Sleep(2 * muxTick)
	return ended
}

func (s asideScene) isDiverted(sender int) bool {
	s.p.m.Lock()
	defer s.p.m.Unlock()

	return s.p.asides.has(&Call{Sender: uint64(sender)})
}

func (s asideScene) connections() int {
	s.p.m.Lock()
	defer s.p.m.Unlock()

	return len(s.p.asides.pipelines)
}

func TestWriteDoesNotOvertakeOneThatHasTimedOutAside(t *testing.T) {
	withAsides(t, func(s asideScene) {
		s.send(1, "LOOKUP", "a", "1s")
		<-s.send(1, "SET", "k", "old")
		time.Sleep(asideTimeout)

		s.send(1, "SET", "k", "new")
		time.Sleep(time.Second)

		s.node.set(func() {
			if got := s.node.data["k"]; got != "new" {
				t.Errorf("k is %q, want new; the node has executed %q", got, s.node.log)
			}
		})
		if s.isDiverted(1) {
			t.Error("the sender is still diverted, want that to end with its last reply")
		}
	})
}

func TestOtherSendersDoNotWaitForACallAside(t *testing.T) {
	withAsides(t, func(s asideScene) {
		s.send(1, "LOOKUP", "a", "1s")
		s.send(1, "SET", "k", "own")
		s.send(2, "SET", "k", "other")

		if s.node.logged("SET k own") || !s.node.logged("SET k other") {
			t.Error("want only the other sender's write to have been executed")
		}
	})
}

func TestDiversionEndsWhenItsSilentConnectionIsGivenUp(t *testing.T) {
	withAsides(t, func(s asideScene) {
		s.send(1, "LOOKUP", "a", "0")

		time.Sleep(asideStall / 2)
		if !s.isDiverted(1) {
			t.Error("the diversion has ended, want it to last while its call may yet run")
		}

		time.Sleep(asideStall)
		if s.isDiverted(1) {
			t.Error("the sender is still diverted, want that to end with the connection")
		}

		s.p.m.Lock()
		s.p.m.Trim()
		s.p.m.Unlock()
		if n := s.connections(); n > 0 {
			t.Errorf("%d connections are kept aside, want none", n)
		}
	})
}

func TestDiversionEndsWithItsOwnCallsOnASharedConnection(t *testing.T) {
	withAsides(t, func(s asideScene) {
		for sender := range maxAsides + 2 {
			s.send(sender, "LOOKUP", strconv.Itoa(sender), "1s")
		}
		if n := s.connections(); n != maxAsides {
			t.Errorf("%d connections are open aside, want %d", n, maxAsides)
		}

		time.Sleep(time.Second)

		var diverted []int
		for sender := range maxAsides + 2 {
			if s.isDiverted(sender) {
				diverted = append(diverted, sender)
			}
		}
		if want := []int{maxAsides, maxAsides + 1}; !slices.Equal(diverted, want) {
			t.Errorf("the senders %v are diverted, want only %v, whose calls have no reply yet", diverted, want)
		}
	})
}
