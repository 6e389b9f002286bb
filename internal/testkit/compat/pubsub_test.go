package compat

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache"
)

// member opens a node that joins those at seeds, until the test ends.
func member(t *testing.T, seeds ...string) *ringcache.Node {
	t.Helper()
	n, err := ringcache.Open(ringcache.Options{Addr: "127.0.0.1:0", MaxMemory: 32 << 20, ClusterName: t.Name(), Seeds: seeds})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

func connect(t *testing.T, n *ringcache.Node) *rawConn {
	t.Helper()
	c, err := dialRaw(n.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// next is the next reply or message of a connection.
func (c *rawConn) next(t *testing.T) string {
	t.Helper()
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	v, err := c.receive()
	if err != nil {
		t.Fatal(err)
	}
	return show(v)
}

func (c *rawConn) ask(t *testing.T, line, want string) {
	t.Helper()
	got, err := c.do(strings.Fields(line))
	if err != nil || got != want {
		t.Fatalf("%s: %s, %v; want %s", line, got, err, want)
	}
}

// Messages reach listeners at other nodes in order, and shard channels live with
// their slot: at another node they are MOVED, and when the slot leaves, those who
// listen are told.
func TestPubSubInACluster(t *testing.T) {
	a := member(t)
	b := member(t, a.Addr())
	ca, cb := connect(t, a), connect(t, b)
	ca.hello(t)
	ca.ask(t, "SUBSCRIBE news", `push[bulk string "subscribe" bulk string "news" :1]`)
	ca.ask(t, "PSUBSCRIBE n*", `push[bulk string "psubscribe" bulk string "n*" :2]`)
	for round := 0; !manyMessages(t, b, cb, ca, round); round++ {
		if round == 3 {
			t.Fatal("messages were dropped each time")
		}
	}

	// One shard channel for each of some slots, at whichever node has it: so many that a
	// third of those at one node is never none.
	c, here := connect(t, a), connect(t, a)
	other := connect(t, b)
	const channels = 150
	kept := 0
	for i := range channels {
		channel := "shard" + strconv.Itoa(i)
		got, err := c.do([]string{"SSUBSCRIBE", channel})
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(got, "-MOVED ") {
			if !strings.HasSuffix(got, " "+b.Addr()) {
				t.Fatalf("%s: %s", channel, got)
			}
			other.ask(t, "SPUBLISH "+channel+" x", ":0")
			continue
		}
		kept++
		if want := `array[bulk string "ssubscribe" bulk string "` + channel + `" :` + strconv.Itoa(kept) + `]`; got != want {
			t.Fatalf("%s, want %s", got, want)
		}
		if got, err := other.do([]string{"SPUBLISH", channel, "x"}); err != nil || !strings.HasPrefix(got, "-MOVED ") {
			t.Fatalf("SPUBLISH at the other node: %s, %v", got, err)
		}
		here.ask(t, "SPUBLISH "+channel+" hello", ":1")
		if got, want := c.next(t), `array[bulk string "smessage" bulk string "`+channel+`" bulk string "hello"]`; got != want {
			t.Fatalf("%s, want %s", got, want)
		}
	}
	if kept < channels/10 {
		t.Fatalf("node a has %d of %d slots", kept, channels)
	}
	c.ask(t, "SSUBSCRIBE shard1 shard2", "-CROSSSLOT Keys in request don't hash to the same slot")
	member(t, a.Addr())
	got := c.next(t)
	if !strings.HasPrefix(got, `array[bulk string "sunsubscribe" bulk string "shard`) || !strings.HasSuffix(got, ":"+strconv.Itoa(kept-1)+"]") {
		t.Fatalf("a slot has left, and the listener gets %s", got)
	}
}

// manyMessages publishes at a node and reads at a listener of another one. A peer has a
// second to take what is sent at once, else it is dropped, and counted: it reports
// false where that was so.
func manyMessages(t *testing.T, at *ringcache.Node, from, listener *rawConn, round int) bool {
	t.Helper()
	const messages = 2000
	count := func(field string) int {
		_, rest, _ := strings.Cut(at.Info(), "\r\nringcache_pubsub_"+field+":")
		text, _, _ := strings.Cut(rest, "\r\n")
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(field, err)
		}
		return n
	}
	sent, dropped := count("sent"), count("dropped")
	var batch [][]string
	for i := range messages {
		batch = append(batch, []string{"PUBLISH", "news", fmt.Sprintf("%d:%d", round, i)})
	}
	if err := from.send(batch); err != nil {
		t.Fatal(err)
	}
	for range batch {
		if got := from.next(t); got != ":0" { // only those at this node count
			t.Fatal(got)
		}
	}
	poll(t, "all are sent or dropped", func() bool { return count("sent")+count("dropped") >= sent+dropped+messages })
	if n := count("dropped") - dropped; n > 0 {
		t.Logf("round %d: %d messages were dropped", round, n)
		return false
	}
	for i := range messages {
		text := fmt.Sprintf("%d:%d", round, i)
		for _, want := range []string{`push[bulk string "message" bulk string "news" bulk string "` + text + `"]`,
			`push[bulk string "pmessage" bulk string "n*" bulk string "news" bulk string "` + text + `"]`} {
			got := listener.next(t)
			for before := range round { // of a round that was not whole
				for strings.Contains(got, fmt.Sprintf(` "%d:`, before)) {
					got = listener.next(t)
				}
			}
			if got != want {
				t.Fatalf("%s, want %s", got, want)
			}
		}
	}
	return true
}

// hello lets the connection speak RESP3.
func (c *rawConn) hello(t *testing.T) {
	t.Helper()
	if got, err := c.do([]string{"HELLO", "3"}); err != nil || !strings.HasPrefix(got, "map") {
		t.Fatalf("HELLO 3: %s, %v", got, err)
	}
}
