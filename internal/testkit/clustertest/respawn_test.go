package clustertest

import (
	"bufio"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// respawn kills c, and starts it again before anybody has noticed.
func respawn(s *Sim) {
	s.Kill("c")
	s.Add("c", "a", "b")
}

func withReplica(afterCrash string) func(*node.Options) {
	return func(o *node.Options) {
		o.Replicas = 1
		o.AfterCrash = afterCrash
	}
}

func takeovers(s *Sim, names ...string) (slots int) {
	for _, name := range names {
		slots += s.Get(name).Node.Barrier().Counts().TakenOver
	}

	return slots
}

func TestRespawnedProcessWasGivenAllSlotsWhileItHadNothing(t *testing.T) {
	for _, afterCrash := range []string{"keep", "fade"} {
		t.Run(afterCrash, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				s.Change = withReplica(afterCrash)
				replicaCluster(t, s, 1, "a", "b", "c")
				keys := newLedger(t, s)
				copied(t, s, 1, "a", "b", "c")
				before := s.Get("a").Node.View()

				respawn(s)
				keys.write("changed", "new")
				keys.write("deleted", "")
				pass(time.Minute)
				keys.check()

				if slots := takeovers(s, "a", "b"); slots <= ring.Slots/4 {
					t.Errorf("the replicas of %d slots have taken over where they were", slots)
				}
				if moves := topology.Diff(before, s.Get("a").Node.View()).Moves; len(moves) > 0 {
					t.Errorf("%d runs of slots have another owner than before", len(moves))
				}
			})
		})
	}
}

func TestProcessWithAFileKeepsItsPlace(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) {
			withReplica("keep")(o)
			o.WarmDir = dir
		}
		replicaCluster(t, s, 1, "a", "b", "c")
		keys := newLedger(t, s)
		copied(t, s, 1, "a", "b", "c")

		s.Get("c").Node.Stay()
		s.Stop("c")
		s.Add("c", "a", "b")
		keys.check()

		if slots := takeovers(s, "a", "b"); slots > 0 {
			t.Errorf("%d slots were taken over", slots)
		}
	})
}

// TestCrashLoopLosesNoKey ends each process at another point of its join.
func TestCrashLoopLosesNoKey(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Gossip = NewGossipNet(s.Net)
		s.Change = withReplica("keep")
		replicaCluster(t, s, 1, "a", "b", "c")
		keys := newLedger(t, s)
		copied(t, s, 1, "a", "b", "c")

		for _, life := range []time.Duration{0, 0, 50, 150, 300, 500, 800, 1500, 4000, 0} {
			respawn(s)
			pass(life * time.Millisecond)
		}

		pass(time.Minute)
		keys.check()
		wantNoFading(t, s)
	})
}

func TestRespawnedProcessRedirectsDuringTheTakeover(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Gossip = NewGossipNet(s.Net)
		s.Change = withReplica("keep")
		replicaCluster(t, s, 1, "a", "b", "c")
		key := keyOf(ownedBy(t, s.Get("a"), "c", nil))
		s.Do("c", "SET", key, "v")
		copied(t, s, 1, "a", "b", "c")

		s.Kill("c")
		c := s.Open("c", nil, "a:7001", "b:7001")
		started := make(chan error)
		go func() { started <- c.Node.Start(t.Context()) }()

		began := time.Now()
		v, path := s.Follow(1, "c", "GET", key)
		if took := time.Since(began); v.Text() != "v" || took > 200*time.Millisecond {
			t.Errorf("by %v after %v: %q", path, took, v.Text())
		}
		if err := <-started; err != nil {
			t.Fatal(err)
		}
	})
}

func TestLeaveGossipedOnAfterAllHadHeard(t *testing.T) {
	// The drain takes a Tick, the next round of gossip is up to a Tick away, and the leave gets one and a half.
	// Gossip draws its receivers by lot, so now and then a member hears a round later.
	const whenAllHear = 5 * timing.Tick

	for silent, most := range map[bool]time.Duration{false: whenAllHear, true: 3500 * time.Millisecond} {
		simulate(t, func(t *testing.T, s *Sim) {
			s.Gossip = NewGossipNet(s.Net)
			replicaCluster(t, s, 0, "a", "b")
			s.Add("c", "a")
			pass(10 * time.Second)
			if silent {
				s.Net.Cut("b", "c")
			}

			began := time.Now()
			if err := s.Get("c").Node.Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took > most || s.Get("a").Node.View().Len() != 2 || s.Get("b").Node.View().Len() != 2 {
				t.Errorf("silent = %v: after %v, a has %s, and b %s", silent, took, members(s.Get("a").Node.View()), members(s.Get("b").Node.View()))
			}
		})
	}
}

func TestSubscriberOfARespawnedProcessMissedMessages(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Clock = func(string) func() time.Time { return time.Now } // attaches the servers, which have the subscribers
		s.Gossip = NewGossipNet(s.Net)
		s.Change = withReplica("keep")
		replicaCluster(t, s, 1, "a", "b", "c")

		s.Kill("c")
		c := s.Open("c", nil, "a:7001", "b:7001")
		subscriber, err := s.Net.Dialer("client")(t.Context(), "c:7001")
		if err != nil {
			t.Fatal(err)
		}
		defer subscriber.Close()

		var heard atomic.Int64
		go func() { // ends with the connection
			for lines := bufio.NewScanner(subscriber); lines.Scan(); {
				if lines.Text() == "hello" {
					heard.Add(1)
				}
			}
		}()
		if _, err := subscriber.Write(resp.AppendCommandStrings(nil, "SUBSCRIBE", "news")); err != nil {
			t.Fatal(err)
		}

		started := make(chan error)
		go func() { started <- c.Node.Start(t.Context()) }()

		const messages = 300
		for range messages {
			pass(10 * time.Millisecond)
			s.Do("a", "PUBLISH", "news", "hello")
		}
		pass(time.Second)

		if err := <-started; err != nil || heard.Load() != messages {
			t.Errorf("the subscriber has heard %d of %d messages: %v", heard.Load(), messages, err)
		}
	})
}
