package clustertest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestAKillInMidDrainLostHotKeys(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		h := newHeated(t, s, 9000, func(o *node.Options) {
			o.MaxMemory = 32 << 20
			o.JoinSteps = 8
			o.WarmRate = 100 // all would take 15 s
			withoutReplicas(o)
		})

		b := s.Get("b").Node
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(8*time.Second, func() {
			h.check()
			if left := b.Engine().Stats().Keys; left < 500 {
				t.Errorf("only %d keys are left, so the order has not been tried", left)
			}
			cancel()
		})
		_ = b.Drain(ctx) // it is cut short
		<-ctx.Done()
	})
}

// fillSlots writes so many keys to each of some slots of a node.
func fillSlots(t *testing.T, n *SimNode, slots []uint16, each int) {
	for _, slot := range slots {
		tag := keyOf(slot)
		for i := range each {
			put(t, n, slot, fmt.Sprintf("{%s}%d", tag, i), "v", time.Hour)
		}
		pass(10 * time.Millisecond)
	}
}

func TestAShortDrainLostKeys(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		slots := slotsOfSecond(t)
		s.Change = func(o *node.Options) { o.DrainTimeout = 2 * time.Second }
		s.Add("a", "a")
		b := s.Add("b", "a")
		s.Settled(everySlot()...)
		fillSlots(t, b, slots, 400)

		s.Net.Latency(time.Millisecond)
		if err := b.Node.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.Kill("b")
		wantKeys(t, s, int64(400*len(slots)))
	})
}

func TestAFastImportOverranTheCopies(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		const each = 20_000 // more than a feed holds, and together more than a queue
		slots := slotsOfSecond(t)[:5]
		s.Change = func(o *node.Options) { o.Replicas = 1 }
		fillSlots(t, s.Add("a", "a"), slots, each)

		s.Net.Latency(time.Millisecond)
		b := s.Add("b", "a")
		pass(3 * time.Second)

		if keys := b.Node.Engine().Stats().ServedKeys; keys != int64(each*len(slots)) {
			t.Errorf("%d keys have come", keys)
		}
		info := s.Do("b", "INFO", "replication").Text()
		if s.Do("b", "WAIT", "1", "100").Int != 1 || !strings.Contains(info, "ringcache_replica_resyncs:0\r") {
			t.Error(info)
		}

		die(s, "b")
		s.Settled(slots...)
		if keys := s.Get("a").Node.Engine().Stats().ServedKeys; keys != int64(each*len(slots)) {
			t.Errorf("%d keys had a copy", keys)
		}
	})
}

func TestACollectionOnItsWayReadAsEmpty(t *testing.T) {
	cases := []struct{ write, read, want string }{
		{"SADD K m", "SCARD K", "1"},
		{"HSET K f v", "HGET K f", "v"},
		{"ZADD K 1 m", "ZCOUNT K 0 2", "1"},
		{"RPUSH K v", "LINDEX K 0", "v"},
		{"SADD K m", "EXISTS K", "1"},
		{"SADD K m", "TYPE K", "set"},
		{"SADD K m", "TTL K", "-1"},
	}
	do := func(m *move, at, command string, key any) string {
		v := m.Do(at, strings.Fields(strings.Replace(command, " K", " "+m.named(fmt.Sprint(key)), 1))...)
		if v.Kind == resp.Integer {
			return fmt.Sprint(v.Int)
		}
		return v.Text()
	}

	inMove(t, func(m *move) {
		for i, c := range cases {
			do(m, "a", c.write, i)
		}
		do(m, "a", "SADD K m", "late")
		addFields(t, m.Sim, "a", m.key, 0, largeFields)
	}, func(t *testing.T, m *move) {
		m.Net.Delay("a", "b", 30*time.Millisecond)
		for i, c := range cases {
			if got := do(m, "b", c.read, i); got != c.want {
				t.Errorf("%s: %q, want %q", c.read, got, c.want)
			}
		}
		wantFields(t, m.Sim, "b", m.key, largeFields)

		m.Net.Delay("a", "b", 2*time.Second)
		if got := do(m, "b", "SMEMBERS K", "late"); !strings.HasPrefix(got, "TRYAGAIN") {
			t.Errorf("with a silent previous owner: %q", got)
		}
	})
}
