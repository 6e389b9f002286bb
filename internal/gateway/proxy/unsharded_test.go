package proxy

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// withUnsharded is withSite for an unsharded cluster. Node a has started first, and so has the keys.
func withUnsharded(t *testing.T, test func(*testing.T, *site)) {
	withSite(t, func(o *node.Options) {
		o.Placement = ring.NameUnsharded
		o.Replicas = 2
	}, test)
}

func (s *site) wantOwner(name, when string) {
	s.t.Helper()

	for _, slot := range []uint16{0, ring.Slots - 1} {
		if by := s.Servers(slot); (len(by) != 1) || (by[0] != name) {
			s.t.Fatalf("%s: want %s to serve slot %d; it is served by %v", when, name, slot, by)
		}
	}
}

func (c *conn) wantEval(reply string, args ...string) {
	c.t.Helper()

	if got := c.eval(args...); got != reply {
		c.t.Errorf("EVAL %q: got %s, want %s", args, got, reply)
	}
}

func TestUnshardedClusterTakesAnyKeysTogether(t *testing.T) {
	withUnsharded(t, func(t *testing.T, s *site) {
		for _, addr := range []string{s.proxy("p", Options{}).Addr(), "a:7001"} {
			c := s.dial(addr)

			c.want("MSETNX a 1 b 2; RENAME a c; SADD s x; SADD t y; SUNIONSTORE u s t; COPY b d", "1; OK; 1; 1; 2; 1")
			c.exec("GET b; INCR c; DBSIZE; KEYS d", "[2 2 6 [d]]")
			c.want("WATCH b c", "OK")
			c.exec("INCR b; DEL c", "[3 1]")

			c.wantEval("[3 2]", "return redis.call('MGET', KEYS[1], KEYS[2])", "2", "b", "d")
			c.wantEval("2", "return redis.call('GET', 'd')", "1", "b")
			c.wantEval("3", "return redis.call('GET', 'b')", "0")
			c.wantEval("3", "#!lua flags=no-cluster\nreturn redis.call('GET', 'b')", "0")
			c.wantEval("5", "redis.call('INCR', KEYS[1]) return #redis.call('KEYS', '*')", "1", "b")
			c.want("GET b", "4") // the script was undone before it got all shards

			// The listing runs in its place, so the write after it stays.
			c.exec("EVAL return(redis.call('DEL',unpack(redis.call('KEYS','*')))) 0; SET e 5", "[5 OK]")
			c.exec("FLUSHDB; SET f 6; DBSIZE", "[OK OK 1]")
			c.wantEval("0", "redis.call('FLUSHDB') return redis.call('DBSIZE')", "0")
		}
	})
}

func TestFlushWithinAnUnshardedTransactionReachesTheReplicas(t *testing.T) {
	withUnsharded(t, func(t *testing.T, s *site) {
		c := s.dial(s.proxy("p", Options{}).Addr())
		c.want("MSET"+numbered(" k%d v", 100), "OK")
		time.Sleep(time.Second)

		c.exec("FLUSHDB; SET later v", "[OK OK]")
		time.Sleep(5 * time.Second)
		s.crash("a", "b", "c")
		s.settle()

		c.want("KEYS *", "[later]")
	})
}

func TestScanOfAnUnshardedClusterFindsEveryKey(t *testing.T) {
	withUnsharded(t, func(t *testing.T, s *site) {
		const keys = 2000
		c := s.dial(s.proxy("p", Options{}).Addr())
		c.want("MSET"+numbered(" k%d v", keys), "OK")

		seen := map[string]int{}
		cursor := c.scanFrom("0", 2, seen)
		s.replace("a", "b")
		c.scanFrom(cursor, -1, seen)

		if len(seen) != keys {
			t.Errorf("want %d keys from a scan during which the owner changes; it has found %d", keys, len(seen))
		}
	})
}

func TestUnshardedKeysStayWithTheNodeThatHasTakenThemOver(t *testing.T) {
	withUnsharded(t, func(t *testing.T, s *site) {
		const keys = 200
		c := s.dial(s.proxy("p", Options{}).Addr())
		c.want("MSET"+numbered(" k%d v", keys), "OK")
		time.Sleep(time.Second)
		s.wantOwner("a", "at first")

		s.replace("c", "a")
		s.settle()
		s.wantOwner("a", "after a replica's restart")

		s.crash("a", "b", "c")
		s.settle()
		s.wantOwner("b", "after the owner's crash")

		s.Add("a", "b")
		s.Add("d", "b")
		s.settle()
		s.wantOwner("b", "after its return and a join")

		s.replace("b", "a")
		s.settle()
		s.wantOwner("c", "after the owner's restart")
		c.want("DBSIZE", fmt.Sprint(keys))
	})
}

func TestProxyWhoseOnlySeedWasTheUnshardedOwnerFindsTheNext(t *testing.T) {
	withUnsharded(t, func(t *testing.T, s *site) {
		o := Options{Addr: "127.0.0.1:6379", Timeout: time.Second, Server: server.Options{IO: server.IOStd, Unprotected: true}}
		o.Upstream.Dialer = s.Net.Dialer("p")
		o.listen = func(addr string) net.Listener { return tcpListener{s.Net.Listen("p", addr)} }

		c := s.dial(startProxy(t, o, "a:7001").Addr())
		c.want("SET k v", "OK")
		time.Sleep(time.Second)

		s.crash("a", "b", "c")
		c.want("GET k; SET k w; DBSIZE", "v; OK; 1")
	})
}

func TestUnshardedReplicaRedirectsByTheClientsSlot(t *testing.T) {
	withUnsharded(t, func(t *testing.T, s *site) {
		moved := fmt.Sprintf("-MOVED %d a:7001", ring.SlotString("k"))

		c := s.dial("b:7001")
		c.want("GET k; WATCH k; MULTI; SET k v; DISCARD", moved+"; "+moved+"; OK; "+moved+"; OK")
		c.want("CLUSTER KEYSLOT k", fmt.Sprint(ring.SlotString("k")))
		c.want("CLUSTER SLOTS", "[[0 16383 [a 7001 ...] [b 7001 ...] [c 7001 ...]]]")
	})
}

func TestUnshardedClusterRefusesWhatWouldMisplaceKeys(t *testing.T) {
	withUnsharded(t, func(t *testing.T, s *site) {
		outdated := "-" + replycode.Mismatch + " " + replycode.NeedsUnsharded

		// These are the words of a proxy of 0.2.0.
		s.dial("a:7001").want("CLIENT CAPA tryagain ordered signoff; GET k; EVAL return(1) 0; PING", "OK; "+outdated+"; "+outdated+"; PONG")
		s.dial("a:7001").want("SCAN 0 WITHSLOTS", outdated)

		c := s.dial("a:7001")
		for _, order := range []string{"RING PIN 5 b:7001", "RING GROUP g b:7001 tag", "RING LINK ADD west none u:7001"} {
			if got := c.do(order); !strings.Contains(got, "placement unsharded") {
				t.Errorf("%s: want a refusal that names the placement; got %s", order, got)
			}
		}
	})
}

func TestWriterOfOneKeyLeavesOthersToTheReplica(t *testing.T) {
	withUnsharded(t, func(t *testing.T, s *site) {
		p := s.proxy("p", Options{ReplicaReads: true, Timeout: 2500 * time.Millisecond, Server: server.Options{Loops: 1}})
		writer := s.dial(p.Addr())
		reader := s.dial(p.Addr())
		late := s.dial(p.Addr())
		writer.want("MSET counter 1 page v", "OK")
		time.Sleep(2 * time.Second)

		s.Net.Block("p", "a", true)
		writer.send("INCR counter")
		time.Sleep(10 * time.Millisecond)
		late.send("GET counter")

		began := time.Now()
		for range 20 {
			reader.want("GET page", "v")
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("want the replica to answer while the write waits; 20 reads took %v", took)
		}

		s.Net.Block("p", "a", false)
		writer.expect(1, "2")
		late.expect(1, "2")
	})
}

func TestUnshardedTrafficIsChargedToTheSlotThatHasTheKeys(t *testing.T) {
	withSite(t, func(o *node.Options) {
		o.Placement = ring.NameUnsharded
		o.Diagnostics.SlotStats = true
	}, func(t *testing.T, s *site) {
		c := s.dial("a:7001")
		c.want("SET k "+strings.Repeat("v", 1000), "OK")

		if got := c.do("CLUSTER SLOT-STATS ORDERBY network-bytes-in LIMIT 1"); !strings.HasPrefix(got, "[[0 [key-count 1 ") {
			t.Errorf("want slot 0 to have the key and the most traffic; got %s", got)
		}
	})
}

func TestListsOfAnUnshardedClusterAreWholeWhileItsPrimaryStops(t *testing.T) {
	withUnsharded(t, func(t *testing.T, s *site) {
		const keys = 2000
		c := s.dial(s.proxy("p", Options{}).Addr())
		c.want("MSET"+numbered(" k%d v", keys), "OK")
		time.Sleep(time.Second)

		// Each message takes so long that many calls meet the time in which no node serves.
		s.Net.Latency(5 * time.Millisecond)
		stopped := make(chan struct{})
		go func() { // ends with the stop
			defer close(stopped)
			s.Stop("a")
		}()

		for over := false; !over; {
			c.want("DBSIZE", fmt.Sprint(keys))
			c.wantEval(fmt.Sprint(keys), "return redis.call('DBSIZE')", "0")

			seen := map[string]int{}
			c.scanFrom("0", 1, seen)
			if len(seen) == 0 {
				t.Error("the first page of SCAN is empty")
			}

			select {
			case <-stopped:
				over = true
			default:
			}
		}
	})
}
