package clustertest

import (
	"cmp"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// filled starts nodes with real gossip and a key in every slot. The first has no seeds.
func filled(t *testing.T, s *Sim, names ...string) {
	s.Gossip = NewGossipNet(s.Net)
	s.Add(names[0])
	for _, name := range names[1:] {
		s.Add(name, names[0])
	}
	pass(time.Minute)
	fill(t, s, s.Nodes...)
	pass(time.Second)
}

// wantKeys checks how many keys are served when everything has arrived, and that none fades.
func wantKeys(t *testing.T, s *Sim, want int64) {
	t.Helper()
	s.Settled(watched()...)
	pass(time.Second)
	s.quiet(t)
	for _, n := range s.Nodes {
		if !n.dead && (s.keys() != want || n.Node.Barrier().Counts().Fading > 0) {
			t.Errorf("%d keys, want %d; %s has %+v and dropped %v", s.keys(), want, n.Name, n.Node.Barrier().Counts(), n.Node.Transfer().Figures().Dropped)
		}
	}
}

// TestRestartOfFirstNodeEmptiedTheCluster: it comes back alone, is used, and is found. The next
// node leaves while keys are still on their way.
func TestRestartOfFirstNodeEmptiedTheCluster(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		filled(t, s, "a", "b", "c")
		deleted, written := keyOf(placedAt(t, s, "b")), keyOf(placedAt(t, s, "c"))
		s.Do("b", "SET", deleted, "old")
		s.Do("c", "SET", written, "old")
		pass(3 * time.Second) // of two writes within two seconds, neither is clearly the later one

		leave := func(name string) {
			if err := s.Get(name).Node.Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.Kill(name)
		}
		leave("a")
		s.Add("a")
		s.Do("a", "GETDEL", deleted)
		s.Do("a", "SET", written, "new")
		s.Settled(watched()...)
		leave("b")
		s.Add("b", "a")
		pass(30 * time.Second)
		wantKeys(t, s, ring.Slots+1)
		wantText(t, s.Do("b", "GET", deleted), "")
		wantText(t, s.Do("c", "GET", written), "new")
	})
}

// TestCutOffNodeEmptiedTheCluster: while one node serves everything alone, the others delete a
// key of it, gain a member and lose one.
func TestCutOffNodeEmptiedTheCluster(t *testing.T) {
	for replicas := range 2 {
		simulate(t, func(t *testing.T, s *Sim) {
			s.Change = func(o *node.Options) { o.Replicas, o.JoinSteps = cmp.Or(replicas, setting.NoReplicas), 2 }
			filled(t, s, "a", "b", "c")
			key := keyOf(placedAt(t, s, "c"))
			s.Do("c", "SET", key, "old")
			block := func(on bool) {
				for _, other := range []string{"a", "b", "d"} {
					s.Net.Block("c", other, on)
				}
			}
			block(true)
			pass(45 * time.Second)
			s.Follow(2, "a", "DEL", key)
			s.Add("d", "a")
			pass(10 * time.Second)
			if err := s.Get("b").Node.Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.Kill("b")
			block(false)
			wantKeys(t, s, ring.Slots)
		})
	}
}

// TestLockGotSecondHolder: the previous owner of a slot is silent. A command waits for its
// key, and is refused rather than guessing.
func TestLockGotSecondHolder(t *testing.T) {
	inMove(t, set(), func(t *testing.T, m *move) {
		m.Net.Block("a", "b", true)
		for _, cmd := range [][]string{{"GET", m.key}, {"SET", m.key, "second", "NX"}, {"INCR", m.key}, {"APPEND", m.key, "x"}, {"GETDEL", m.key},
			{"EXPIRE", m.key, "1"}, {"MSETNX", m.key, "x"}, {"WATCH", m.key}} {
			if v := m.Do("b", cmd...); !strings.HasPrefix(v.Text(), "TRYAGAIN") {
				t.Errorf("%s: %q", cmd[0], v.Text())
			}
		}
		m.Net.Block("a", "b", false)
		pass(time.Second) // after so many failures, the next dial may wait that long
		wantText(t, m.Do("b", "SET", m.key, "second", "NX", "GET"), "old")
	})
	inMove(t, set(), func(t *testing.T, m *move) { // a short silence is waited out
		m.Net.Block("a", "b", true)
		time.AfterFunc(500*time.Millisecond, func() { m.Net.Block("a", "b", false) })
		wantText(t, m.Do("b", "SET", m.key, "second", "NX", "GET"), "old")
	})
}

// TestBrokenLinksLostKeys: connections break all through a join, with batches in them.
func TestBrokenLinksLostKeys(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		fill(t, s, s.Add("a"))
		s.Change = atOnce
		s.Add("b", "a")
		for range 300 {
			pass(7300 * time.Microsecond)
			s.Net.Cut("a", "b")
		}
		wantKeys(t, s, ring.Slots)
	})
}

// TestLeaveRightAfterJoinLostKeys: slots go on, or back, before their keys have arrived.
func TestLeaveRightAfterJoinLostKeys(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		a := s.Add("a")
		fill(t, s, a)
		s.Change = func(o *node.Options) { o.JoinSteps, o.WarmRate = 1, 500 }
		b := s.Add("b", "a")
		deleted := int64(0)
		for slot := range slotsOf(a, "b") {
			if slot%16 == 0 {
				_, _ = b.Node.Engine().Delete(slot, []byte("k"+string(rune('a'+slot%26))))
				deleted++
			}
		}
		s.Add("c", "a")
		if err := b.Node.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.Kill("b")
		wantKeys(t, s, ring.Slots-deleted)
	})
}

// TestJoinCalledOffLostKeys: the joiner begins to leave while an agreement is on its way to it.
func TestJoinCalledOffLostKeys(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		filled(t, s, "a", "b")
		s.Net.Rate(2 << 20)
		c := s.Open("c", atOnce, "a:7001")
		started := start(c)
		for s.Get("a").Node.Barrier().Counts().Exported == 0 {
			pass(50 * time.Microsecond)
		}
		if err := errors.Join(c.Node.Drain(t.Context()), <-started); err != nil {
			t.Fatal(err)
		}
		s.Kill("c")
		wantKeys(t, s, ring.Slots)
	})
}

// TestSeedlessWarmRestartServedDeletedKey: the node finds its cluster by its file. The other
// one then restarts while it still has values to hand back.
func TestSeedlessWarmRestartServedDeletedKey(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) { o.WarmDir = dir }
		filled(t, s, "a", "b")
		key := keyOf(placedAt(t, s, "a"))
		s.Do("a", "SET", key, "old")
		save := func(name string) {
			s.Get(name).Node.Stay()
			_ = s.Get(name).Node.Drain(t.Context())
			s.Kill(name)
			pass(30 * time.Second)
		}
		save("a")
		s.Do("b", "DEL", key)
		fill(t, s, s.Get("b"))
		s.Add("a")
		wantText(t, s.Do("a", "GET", key), "")
		save("b")
		s.Add("b", "a")
		wantKeys(t, s, ring.Slots)
	})
}
