package clustertest

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// TestReadOnlyClients: a client that says READONLY gets copies, as long as they
// are of the owner's process, and never that a key is absent.
func TestReadOnlyClients(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		replicaCluster(t, s, 1, "a", "b", "c")
		b := s.Get("b")
		v := b.Node.View()
		slot := ownedBy(t, b, "b", func(slot uint16) bool { return v.Member(v.Successor(slot)).Host == "c" })
		key := keyOf(slot)
		wantText(t, s.Do("b", "SET", key, "v"), "OK")
		copied(t, s, 1, "b")
		c, err := respclient.Dial(t.Context(), net.JoinHostPort("c", "7001"), respclient.Options{Dialer: s.Net.Dialer("client")})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		do := func(args ...string) string {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			v, err := c.Do(ctx, resp.AppendCommandStrings(nil, args...))
			if err != nil {
				t.Fatal(err)
			}
			return v.Text()
		}
		moved := fmt.Sprintf("MOVED %d b:7001", slot)
		expect := func(want string, args ...string) {
			t.Helper()
			if got := do(args...); got != want {
				t.Errorf("%q answers %q, want %q", args, got, want)
			}
		}
		expect(moved, "GET", key)
		expect("OK", "READONLY")
		expect("v", "GET", key)
		expect(moved, "GET", "{"+key+"}absent")
		expect(moved, "MGET", key, "{"+key+"}absent")
		expect(moved, "SET", key, "w")
		expect("OK", "READWRITE")
		expect(moved, "GET", key)
		expect("OK", "READONLY")
		wantText(t, s.Do("b", "SET", key, "w", "PX", "500"), "OK")
		copied(t, s, 1, "b")
		expect("w", "GET", key)
		pass(600 * time.Millisecond)
		expect(moved, "GET", key)
		wantText(t, s.Do("b", "SET", key, "x"), "OK")
		copied(t, s, 1, "b")
		expect("x", "GET", key)
		// The owner comes back as another process: the copy is not of that one.
		s.Kill("b")
		s.Rumours.Reappear(s.ID("b"))
		pass(100 * time.Millisecond)
		expect("x", "GET", key) // its place is kept for the process of which the copy is
	})
}

// The SDK of 0.3.0 says CLIENT CAPA fresh, and sends READONLY whenever an owner is silent, whatever its program wants.
func TestReplicaRefusesAnSDKThatHasNotStatedAnAge(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		replicaCluster(t, s, 1, "a", "b")
		slot := ownedBy(t, s.Get("b"), "b", nil)
		key := keyOf(slot)
		wantText(t, s.Do("b", "SET", key, "v"), "OK")
		copied(t, s, 1, "b")
		pass(time.Second)

		moved := fmt.Sprintf("MOVED %d b:7001", slot)
		sdk := respclient.Options{Dialer: s.Net.Dialer("client"), Fresh: true}
		embedded := s.Get("b").Node.Embedded().Conn
		for _, tt := range []struct {
			who        string
			conn       respclient.Options
			says, want string
		}{
			{"the SDK", sdk, "READONLY", moved},
			{"an embedded node", embedded, "READONLY", moved},
			{"the SDK", sdk, "CLIENT CAPA next-replica=60000", "v"},
			{"an embedded node", embedded, "CLIENT CAPA next-replica=60000", "v"},
		} {
			c, err := respclient.Dial(t.Context(), "a:7001", tt.conn)
			if err != nil {
				t.Fatal(err)
			}

			var v resp.Value
			for _, words := range [][]string{strings.Fields(tt.says), {"GET", key}} {
				v, err = c.Do(t.Context(), resp.AppendCommandStrings(nil, words...))
			}
			if (err != nil) || (v.Text() != tt.want) {
				t.Errorf("after %s, %s gets %q, %v; want %q", tt.says, tt.who, v.Text(), err, tt.want)
			}
			c.Close()
		}
	})
}

// TestTakeoverMeanwhile: the successor has heard of a death and waits for another member
// that has not; until it serves the slot, it answers reads from its copies.
func TestTakeoverMeanwhile(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		replicaCluster(t, s, 1, "a", "b", "c")
		b := s.Get("b")
		v := b.Node.View()
		slot := ownedBy(t, b, "b", func(slot uint16) bool { return v.Member(v.Successor(slot)).Host == "c" })
		key := keyOf(slot)
		wantText(t, s.Do("b", "SET", key, "v"), "OK")
		copied(t, s, 1, "b")
		pass(2 * time.Second) // after the joins, until c's copies are the first ones
		s.Net.Cut("c", "a")   // a refuses in silence
		s.Kill("b")
		s.Rumours.Bury(s.ID("c"), s.ID("b"))
		pass(100 * time.Millisecond)
		if owner := s.Get("c").Node.View().OwnerMember(slot); owner.Host != "c" || s.Get("c").Node.Engine().Serving(slot) {
			t.Fatalf("%s is the owner, serving %v", owner.Host, s.Get("c").Node.Engine().Serving(slot))
		}
		start := time.Now()
		wantText(t, s.Do("c", "GET", key), "v")
		if took := time.Since(start); took > 20*time.Millisecond {
			t.Errorf("the read took %v", took)
		}
		if v := s.Do("c", "SET", key, "w"); !strings.HasPrefix(v.Text(), "TRYAGAIN") {
			t.Errorf("a write answers %q", v.Text())
		}
		// What the copy lacks is lost: it is what the slot is opened with.
		start = time.Now()
		if v := s.Do("c", "GET", "{"+key+"}absent"); v.Kind != resp.Null || time.Since(start) > 20*time.Millisecond {
			t.Errorf("a read of what the copy lacks answers %q after %v", v.Text(), time.Since(start))
		}
	})
}

func TestSecondCopiesReportNoKeyAsAbsentInATakeover(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		replicaCluster(t, s, 1, "a", "b", "c")
		b := s.Get("b")
		v := b.Node.View()
		slot := ownedBy(t, b, "b", func(slot uint16) bool { return v.Member(v.Successor(slot)).Host == "c" })
		wantText(t, s.Do("b", "SET", keyOf(slot), "v"), "OK")
		copied(t, s, 1, "b")

		// So it is at a new holder, while the one before it still has the first copies.
		s.Kill("b")
		owner, _ := s.Get("c").Node.Barrier().Copies().Of(slot)
		s.Get("c").Node.Barrier().With(func(barrier *handoff.Barrier) {
			barrier.RankCopies(owner, slot, true)
			barrier.Settle(owner, slot, func(uint32) bool { return false })
		})
		if c := s.Get("c"); !c.Node.Barrier().Copies().Second(slot) || (c.Node.Engine().SlotStats(slot).Keys != 0) {
			t.Fatal("c has no empty second copy")
		}

		s.Rumours.Bury(s.ID("c"), s.ID("b")) // a has not heard of it, so the slot stays closed
		pass(100 * time.Millisecond)

		if reply := s.Do("c", "GET", keyOf(slot)); !strings.HasPrefix(reply.Text(), "TRYAGAIN") {
			t.Errorf("the answer is %q, want TRYAGAIN: the key may be with the first copies", reply.Text())
		}
	})
}
