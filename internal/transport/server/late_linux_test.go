package server

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// absentNode has been replaced or not, and says so once it may.
type absentNode struct {
	*fakeNode
	replaced bool
	knows    chan struct{}
	asked    atomic.Int32
}

func newAbsentNode(replaced bool) *absentNode {
	return &absentNode{fakeNode: newFakeNode(), replaced: replaced, knows: make(chan struct{})}
}

func (n *absentNode) ReplacedWithin(ctx context.Context, _ time.Duration) bool {
	n.asked.Add(1)
	select {
	case <-n.knows:
	case <-ctx.Done():
	}

	return n.replaced
}

func TestWritesThatWaitedRanOnAReplacedNode(t *testing.T) {
	eachTransport(t, func(t *testing.T) {
		node := newAbsentNode(true)
		srv, _ := start(t, Options{Handler: node})
		greeted := func(greeting string, replies ...string) *peerConn {
			c := dial(t, srv)
			c.ask(greeting, replies...)
			return c
		}
		idle := greeted("SET k newer", "OK")
		lane := greeted("RC.AUTH ok", "OK")
		writers := map[string]*peerConn{
			"SET k late":                         greeted("PING", "PONG"),
			"EVAL s 0":                           greeted("PING", "PONG"),
			"FLUSHALL":                           greeted("PING", "PONG"),
			"SHUTDOWN":                           greeted("PING", "PONG"),
			"SET k embedded":                     greeted("RC.AUTH ok", "OK"),
			"RC.FORWARD 0 SET k late":            greeted("RC.AUTH ok", "OK"),
			"RC.RELAY a b 0 RC.FORWARD 0 INCR k": greeted("RC.AUTH ok", "OK"),
		}
		queued := greeted("MULTI", "OK")

		srv.StoodStill(time.Minute)
		idle.ask("GET k", "newer")
		queued.ask("SET k late", "QUEUED")
		writers["EXEC"] = queued
		for command, c := range writers {
			c.send(command + "\r\n")
		}
		close(node.knows)

		for command, c := range writers {
			wantRefusedLate(c, command)
		}
		idle.ended()
		lane.ask("RC.PING", "PONG")
		greeted("GET k\r\nSET k newest", "newer", "OK")
		if n := node.asked.Load(); n != 1 {
			t.Errorf("the members were asked %d times", n)
		}
	})
}

// wantRefusedLate expects the end of a session. If the server had read the command by then, a refusal comes first, after
// which even a script may be repeated.
func wantRefusedLate(c *peerConn, what string) {
	c.t.Helper()

	v, err := c.value()
	if err == nil && (!strings.HasSuffix(v.Text(), refusedLate) || !replycode.Classify(nil, v.Text()).Repeatable()) {
		c.t.Fatalf("%s: %q", what, v.Text())
	}
	c.ended()
}

func TestPauseWithoutReplacementLosesNothing(t *testing.T) {
	eachTransport(t, func(t *testing.T) {
		node := newAbsentNode(false)
		srv, _ := start(t, Options{Handler: node})
		idle := dial(t, srv)
		idle.ask("PING", "PONG")
		writer := dial(t, srv)
		writer.ask("PING", "PONG")

		srv.StoodStill(time.Minute)
		writer.send("SET k v\r\nGET k\r\n")
		close(node.knows)
		writer.expect("OK", "v")

		eventually(t, "all sessions are back on the short path", func() bool {
			return !slices.ContainsFunc(srv.snapshot(), func(c *Session) bool { return c.doubt.Load() != nil })
		})
		idle.ask("SET k w", "OK")
	})
}

func TestWriteInTheBacklogRanOnAReplacedNode(t *testing.T) {
	for _, io := range []string{IOStd, IOAuto} {
		node := newAbsentNode(true)
		srv, err := New(Options{Listener: loopback(t), Handler: node, IO: io})
		if err != nil {
			t.Fatal(err)
		}
		defer srv.Close()

		c := dialAddr(t, srv.Addr().String())
		c.send("SET k late\r\n")
		pass(2 * acceptedWithin) // the standstill
		srv.StoodStill(time.Minute)
		if err := srv.Start(); err != nil {
			t.Fatal(err)
		}

		close(node.knows)
		wantRefusedLate(c, io)
	}
}
