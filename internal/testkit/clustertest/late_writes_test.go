package clustertest

import (
	"net"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// standing opens a connection from a place in the network to a node.
func standing(t *testing.T, s *Sim, from, to string) *respclient.Exclusive {
	t.Helper()

	c, err := respclient.DialExclusive(t.Context(), net.JoinHostPort(to, "7001"), respclient.Options{Dialer: s.Net.Dialer(from)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })

	return c
}

func stores(c *respclient.Exclusive, key string) bool {
	v, err := c.Ask(10*time.Second, "SET", key, "v")

	return err == nil && string(v) == "+OK\r\n"
}

// Node b is cut off. The write of a client beyond the cut arrives the moment that it heals, before any member is heard.
func TestOnlyWritesFromBeyondACutAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		others   []string
		lasts    time.Duration
		replaced bool
	}{
		"nobody is replaced":    {[]string{"a", "c"}, 5 * time.Second, false},
		"one of three":          {[]string{"a", "c"}, 20 * time.Second, true},
		"each replaces another": {[]string{"a"}, 30 * time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				s.Clock = NewClocks().Of
				s.Gossip = NewGossipNet(s.Net)
				s.Change = func(o *node.Options) { o.JoinSteps = 1 }
				for _, name := range append(c.others, "b") {
					s.Add(name, "a")
				}
				pass(10 * time.Second)
				ofA := keyOf(placedAt(t, s, "a"))
				ofB := keyOf(placedAt(t, s, "b"))
				beyond := standing(t, s, "client", "b")
				healthy := standing(t, s, "client", "a")
				beside := standing(t, s, "neighbour", "b")
				busy := standing(t, s, "neighbour", "b")
				cut := func(on bool) {
					for _, other := range append(c.others, "client") {
						s.Net.Block("b", other, on)
					}
				}

				cut(true)
				for range c.lasts / time.Second { // without any client, b would first look for its members
					answersIn(t, busy, 0, noWait, "GET", ofB)
					pass(time.Second)
				}
				if began := time.Now(); !stores(beside, ofB) || time.Since(began) > 10*time.Millisecond {
					t.Error("b fails or delays a client on its own side")
				}
				cut(false)
				if ran := stores(beyond, ofB); ran == c.replaced {
					t.Errorf("the write from beyond the cut has run: %v", ran)
				}

				pass(20 * time.Second)
				s.Settled(watched()...)
				if !stores(healthy, ofA) || !stores(beside, ofB) {
					t.Error("a client has lost a connection that was never cut")
				}
			})
		})
	}
}

func TestWritesThatWaitedThroughAFreeze(t *testing.T) {
	replace := func(s *Sim) {
		s.Rumours.Bury(s.ID("a"), s.ID("b"))
		s.Rumours.Bury(s.ID("c"), s.ID("b"))
		pass(time.Second)
	}

	for name, c := range map[string]struct {
		meanwhile func(*Sim)
		run       bool
	}{
		"not missed":          {func(*Sim) {}, true},
		"a member is silent":  {func(s *Sim) { s.Net.Block("b", "c", true) }, true},
		"nobody can be asked": {func(s *Sim) { s.Net.Silence("b", true) }, false},
		"replaced":            {replace, false},
		"replaced, and back before it asks": {func(s *Sim) {
			replace(s)
			s.Rumours.Tell(s.ID("a"), s.ID("b"))
			s.Rumours.Tell(s.ID("c"), s.ID("b"))
			pass(2 * time.Second)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				clocks := NewClocks()
				s.Clock = clocks.Of
				for _, name := range []string{"a", "b", "c"} {
					s.Add(name, "a")
				}
				pass(5 * time.Second)
				key := keyOf(placedAt(t, s, "b"))
				conn := standing(t, s, "client", "b")

				c.meanwhile(s)
				clocks.Away("b", 20*time.Second)
				if ran := stores(conn, key); ran != c.run {
					t.Errorf("the write has run: %v", ran)
				}
				if _, err := conn.Ask(time.Second, "PING"); (err == nil) != c.run {
					t.Errorf("its connection afterwards: %v", err)
				}
			})
		})
	}
}
