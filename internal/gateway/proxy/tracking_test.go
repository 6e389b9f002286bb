package proxy

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

// track switches to RESP3 and turns tracking on.
func (c *conn) track(options string) {
	c.t.Helper()
	c.want("HELLO 3; CLIENT TRACKING ON "+options, "[...]; OK")
}

// hears reads messages in any order.
func (c *conn) hears(want ...string) {
	c.t.Helper()
	got := strings.Split(c.read(len(want)), "; ")
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		c.t.Fatalf("got %q, want %q", got, want)
	}
}

func trackingReportsEachReadOnce(t *testing.T, p *Proxy, c *conn) {
	other := dial(t, p.Addr())
	c.track("")
	c.want("SET unread 1; GET a; MGET b c; EVAL return(redis.call('get',KEYS[1])) 1 d", "OK; nil; [nil nil]; nil")
	other.want("MSET unread 2 a 1 b 1 c 1 d 1; INCR a", "OK; 2")
	c.hears("[invalidate [a]]", "[invalidate [b]]", "[invalidate [c]]", "[invalidate [d]]")
	c.want("GET a", "2")
	c.send("INCR a")
	c.hears("3", "[invalidate [a]]")
	// A dedicated connection does not track.
	c.send("WATCH a; MULTI; GET a; EXEC")
	c.expect(5, "OK; OK; QUEUED; [3]; [invalidate [a]]")
	c.want("GET a; CLIENT TRACKING OFF", "3; OK")
	other.want("INCR a", "4")
	c.want("GET a", "4")
	eventually(t, "the connections to close", func() bool { return p.metric("tracking_clients") == 0 })
}

func trackingOptInAndNoLoop(t *testing.T, p *Proxy, c *conn) {
	other := dial(t, p.Addr())
	c.track("OPTIN NOLOOP")
	c.want("GET {a}plain", "nil")
	if n := p.metric("tracking_clients"); n != 0 {
		t.Errorf("%v clients have connections before their first tracked read", n)
	}
	c.want("CLIENT CACHING YES; GET {a}own; SET {a}own 1; GET {a}later", "OK; nil; OK; nil")
	c.want("CLIENT CACHING YES; MULTI; PTTL a; PTTL b; MGET a b; EXEC", "OK; OK; QUEUED; QUEUED; QUEUED; [-2 -2 [nil nil]]")
	other.want("MSET {a}plain 1 {a}later 1 a 1 b 1", "OK")
	c.hears("[invalidate [a]]", "[invalidate [b]]")
	c.exec("PTTL a; INCR b", "-CROSSSLOT...")
	c.Close()
	eventually(t, "the connections to close", func() bool { return p.metric("tracking_clients") == 0 })
}

// broadcastsTo returns hears for a client with BCAST. As a replica of Redis does, the node that holds a key's replica
// reports its change too, at any later time.
func broadcastsTo(t *testing.T, c *conn) (hears func(want ...string)) {
	var reported []string

	return func(want ...string) {
		t.Helper()

		for want = slices.Clone(want); len(want) > 0; {
			got := c.read(1)
			if !slices.Contains(want, got) && !slices.Contains(reported, got) {
				t.Fatalf("got %q, want one of %q", got, want)
			}

			want = slices.DeleteFunc(want, func(message string) bool { return message == got })
			if strings.HasPrefix(got, "[invalidate [") {
				reported = append(reported, got)
			}
		}
	}
}

func trackingBroadcasts(t *testing.T, p *Proxy, c *conn) {
	hears := broadcastsTo(t, c)
	other := dial(t, p.Addr())
	c.track("BCAST PREFIX {a} PREFIX {b}")
	other.want("MSET other 1 {a}1 1 {b}1 1", "OK")
	hears("[invalidate [{a}1]]", "[invalidate [{b}1]]")
	c.send("CLIENT TRACKING ON BCAST PREFIX {c}")
	hears("OK", "[invalidate nil]")
	other.want("MSET {a}2 1 {c}1 1", "OK")
	hears("[invalidate [{a}2]]", "[invalidate [{c}1]]")
	c.send("RESET")
	hears("RESET")
	eventually(t, "the connections to close", func() bool { return p.metric("tracking_clients") == 0 })
}

func trackingRedirectsInRESP2(t *testing.T, p *Proxy, c *conn) {
	listener := dial(t, p.Addr())
	id := listener.do("CLIENT ID")
	listener.want("SUBSCRIBE __redis__:invalidate", "[subscribe ...]")
	c.want("CLIENT TRACKING ON REDIRECT "+id+"; MGET a b; CLIENT GETREDIR", "OK; [nil nil]; "+id)
	dial(t, p.Addr()).want("MSET a 1 b 1", "OK")
	listener.hears("[message __redis__:invalidate [a]]", "[message __redis__:invalidate [b]]")
	c.want("FLUSHALL", "OK")
	listener.hears("[message __redis__:invalidate nil]")
	c.Close()
	eventually(t, "the connections to close", func() bool { return p.metric("tracking_clients") == 0 })
}

// startTrackingScript is startScripted for nodes that speak RESP3.
func startTrackingScript(t *testing.T, script func(node int, line string) string) *scripted {
	return startScripted(t, func(node int, line string) string {
		if strings.HasPrefix(line, "HELLO 3") {
			return "%1\r\n+proto\r\n:3"
		}
		return script(node, line)
	})
}

func TestInvalidationDoesNotOvertakeAValueThatWaitsForASlowNode(t *testing.T) {
	transports(t, func(t *testing.T, o Options) {
		s := startTrackingScript(t, func(_ int, line string) string {
			return map[string]string{"GET {a}1": "+old\r\n>2\r\n+invalidate\r\n*1\r\n+{a}1"}[line]
		})
		p := startProxy(t, o, s.addrs[0])
		c := dial(t, p.Addr())
		c.track("")
		c.send("GET {b}slow; GET {a}1; GET {a}2")
		eventually(t, "the fast node to answer", func() bool { return p.metric("node_requests_total node "+s.addrs[1]) == 2 })
		s.release()
		c.expect(4, "{b}slow; old; ...[invalidate [{a}1]]...")
	})
}

func TestClientDropsItsCacheWhenANodeCannotReport(t *testing.T) {
	t.Parallel()
	var silent atomic.Bool
	var s *scripted
	s = startTrackingScript(t, func(node int, line string) string {
		if node == 1 && line == "PING" && silent.Load() {
			<-s.gate
		}
		return map[string]string{"SET {a}1 1": hangUp}[line]
	})
	c := dial(t, startProxy(t, Options{Timeout: 2 * time.Second}, s.addrs[0]).Addr())
	c.track("")
	c.want("GET {a}1", "{a}1")
	c.send("SET {a}1 1")
	c.expect(2, "-RCUNAVAILABLE...; [invalidate nil]")
	c.want("GET {a}1", "{a}1")
	silent.Store(true)
	c.expect(1, "[invalidate nil]")
}

func TestTrackedKeysAreInvalidatedWhenTheirSlotsMove(t *testing.T) {
	t.Parallel()
	first := addNode(t)
	p := startProxy(t, Options{NearBytes: 1 << 20}, first.Addr)
	reader, follower, writer := dial(t, p.Addr()), dial(t, p.Addr()), dial(t, p.Addr())
	const n = 50
	reader.track("")
	reader.want("MGET"+numbered(" k%d", n), "[nil ...]")
	follower.track("BCAST")
	second := addNode(t, first.Addr)
	eventually(t, "the nodes to agree", func() bool { return clustertest.Agreed(first, second) })
	eventually(t, "the proxy to use the new node", func() bool {
		writer.do("MGET" + numbered(" k%d", n))
		return len(p.sides[New].nodes()) == 2
	})
	follower.hears("[invalidate nil]")
	writer.want("MSET"+numbered(" k%d 1", n), "OK")
	all := strings.Split(strings.TrimSuffix(numbered("[invalidate [k%d]];", n), ";"), ";")
	reader.hears(all...)
	broadcastsTo(t, follower)(all...)
}

func TestClientsBeyondLinksReadWithoutCaching(t *testing.T) {
	t.Parallel()
	p := startProxy(t, Options{MaxDedicated: 1}, addNode(t).Addr)
	first, second, follower := dial(t, p.Addr()), dial(t, p.Addr()), dial(t, p.Addr())
	first.track("")
	first.want("GET a", "nil")
	second.track("")
	second.send("MGET a b")
	second.expect(2, "[nil nil]; [invalidate [a b]]")
	follower.track("BCAST")
	follower.hears("[invalidate nil]")
	if n := p.metric("untracked_reads_total"); n != 1 {
		t.Errorf("%v untracked reads", n)
	}
}

func TestTrackingThatTheUpstreamRefuses(t *testing.T) {
	t.Parallel()
	c := dial(t, startProxy(t, Options{}, startScripted(t, nil).addrs[0]).Addr())
	c.want("CLIENT TRACKING ON; CLIENT TRACKING OFF; GET a", "-ERR the proxy does not support 'client|tracking' with this upstream...; OK; a")

	node := addNode(t)
	dial(t, node.Addr).want("ACL SETUSER app on >secret ~* +@all -client|caching", "OK")
	p := startProxy(t, Options{ClientAuth: true}, node.Addr)
	c = dialAs(t, p.Addr(), "app", "secret")
	c.track("")
	c.want("GET a; CLIENT TRACKING OFF; GET a", "-RCUNAVAILABLE ...NOPERM...client|caching...; OK; nil")
}
