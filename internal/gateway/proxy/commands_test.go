package proxy

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// behaviours are what a client of a single server relies on. Each starts with an empty cluster.
var behaviours = map[string]func(*testing.T, *Proxy, *conn){
	"LoginRenamesItsSessionAcrossSlots": loginRenamesItsSessionAcrossSlots,
	"OppositeRenamesKeepTheValue":       oppositeRenamesKeepTheValue,
	"AcrossSlots": func(t *testing.T, _ *Proxy, c *conn) {
		n := scaled(500, 50_000)
		keys := numbered(" k%d", n)
		c.want("MSET"+numbered(" k%d v%[1]d", n)+"; DBSIZE; MGET"+keys+" none", fmt.Sprintf("OK; %d; [%snil]", n, numbered("v%d ", n)))
		c.want("KEYS k1; RANDOMKEY; EXISTS k1 k2 k1 none; TOUCH k1 k2; UNLINK k1 k2 k2", "[k1]; k...; 3; 2; 2")
		c.want("DEL"+keys+"; RANDOMKEY; MSET a 1 b 2 a 3; GET a; FLUSHDB; DBSIZE", fmt.Sprint(n-2, "; nil; OK; 3; OK; 0"))
		c.want("MSET a 1 b; MSETNX a 1 b 2; RENAMENX a b; MSETNX {a}1 1 {a}2 2; RENAME {a}1 {a}3", "-ERR wrong number...; -CROSSSLOT...; -CROSSSLOT...; 1; OK")
	},
	"ScanIsCompleteAndItsCursorKeepsItsDigits": func(t *testing.T, _ *Proxy, c *conn) { // envoy#42889, node-redis#2765
		c.want("MSET other 1"+numbered(" k%d v k{a}%[1]d v", 300), "OK")
		seen := map[string]bool{}
		for cursor, more := 0.0, true; more; more = cursor != 0 {
			c.send(fmt.Sprintf("SCAN %.0f MATCH k* COUNT 20", cursor))
			v := decode(c.raw())
			cursor = float64(cursorOf(v))
			if cursor >= maxCursor {
				t.Fatalf("cursor %v", cursor)
			}
			for _, key := range texts(elem(v, 1)) {
				seen[key] = true
			}
		}
		if len(seen) != 600 {
			t.Errorf("%d of 600 keys", len(seen))
		}
		c.want("SCAN x; SCAN 0 COUNT 0", "-ERR invalid cursor; -ERR syntax error")
	},
	"Hello": func(t *testing.T, _ *Proxy, c *conn) { // envoy#17571
		c.want("SET a 1; HELLO 3; INCR a; HELLO 2; INCR a; HELLO 3", "OK; [...proto 3...mode standalone...]; 2; [...proto 2...]; 3; [...]")
		c.send("GET none; MGET none b")
		if got := string(c.raw()); got+string(c.raw()) != "_\r\n*2\r\n_\r\n_\r\n" {
			t.Errorf("nulls are not RESP3's: %q", got)
		}
	},
	"InfoHasWhatSidekiqReads": func(_ *testing.T, _ *Proxy, c *conn) { // predixy#204
		c.want("MSET a 1 b 2; EXPIRE a 100; INFO", "OK; 1; # Server\r\nredis_version:...redis_mode:standalone...uptime_in_days:0...connected_clients:"+
			"...used_memory_human:...used_memory_peak_human:...maxmemory_policy:...loading:0...role:master...cluster_enabled:0...db0:keys=2,expires=1,...")
		databases := "16"
		if redistest.Later() && strings.HasPrefix(c.t.Name(), "TestRedisCluster/") {
			databases = "1" // a cluster of Redis 7.0 has only one too, but reports its setting
		}
		c.want("INFO cluster; ROLE; CONFIG GET data* SAVE; SELECT 0; TIME; COMMAND INFO get", "# Cluster\r\ncluster_enabled:0\r\n; [master 0 []]; [databases "+databases+" save ]; OK; [1...]; [[get 2 ...")
	},
	"UnsupportedCommandKeepsTheConnection": func(_ *testing.T, _ *Proxy, c *conn) { // twemproxy#113
		for _, line := range []string{"SHUTDOWN", "ACL SETUSER x", "WAIT 1 0", "DEBUG SLEEP 0", "RING STATUS"} {
			c.want(line, "-ERR the proxy does not support ...")
		}
		c.want("GET a; NOPE x; CLUSTER SLOTS; SELECT 16; CONFIG SET maxmemory 1; RC.HELLO; PING",
			"nil; -ERR unknown command 'NOPE'...; -ERR This instance has cluster support disabled; -ERR DB index...; -ERR CONFIG SET failed...; -ERR unknown...; PONG")
	},
	"ClientReply": func(_ *testing.T, _ *Proxy, c *conn) {
		c.send("INCR a; CLIENT REPLY SKIP; INCR a; INCR a; CLIENT REPLY OFF; INCR a; DBSIZE; CLIENT REPLY ON; GET a; QUIT")
		c.expect(5, "1; 3; OK; 4; OK")
	},
	"RepliesOutliveTheEndOfInput": func(t *testing.T, p *Proxy, c *conn) {
		c.send("INCR a; DBSIZE; INCR b")
		check(t, c.Conn.(*net.TCPConn).CloseWrite())
		c.expect(3, "1; 1; 1")
		c = dial(t, p.Addr())
		c.Write([]byte("GET a\r\n*x\r\n"))
		c.expect(2, "1; -ERR Protocol error...")
	},
	"Transactions": func(t *testing.T, p *Proxy, c *conn) {
		c.want("MULTI; INCR {a}1; PING; MGET {a}1 {a}2; EXEC; MULTI; EXEC", "OK; QUEUED; QUEUED; QUEUED; [1 PONG [1 nil]]; OK; []")
		c.want("MULTI; INCR a; INCR b; EXEC; MULTI; INCR a; DBSIZE; EXEC; GET a", "OK...; [-CROSSSLOT...]; OK; QUEUED; -ERR the proxy...; -EXECABORT...; nil")
		c.want("WATCH a; WATCH {a}1; WATCH b; GET a; MULTI; INCR a; EXEC; WATCH a", "OK; OK; -CROSSSLOT...; nil; OK; QUEUED; [1]; OK")
		dial(t, p.Addr()).want("INCR a", "2")
		c.want("MULTI; INCR a; EXEC", "OK; QUEUED; nil")
		c.want("WATCH a; INCR a; UNWATCH; WATCH a; MULTI; INCR a; EXEC", "OK; 3; OK; OK; OK; QUEUED; [4]")
		c.want("WATCH a; INCR a; MULTI; DISCARD; MULTI; INCR a; EXEC; WATCH a", "OK; 5; OK; OK; OK; QUEUED; [6]; OK")
		c.Close()
		eventually(t, "the link to come back", func() bool { return p.metric("pinned_links") == 0 })
	},
	"BatchWriteIsSplitBySlot":      batchWriteIsSplitBySlot,
	"BatchReadIsSplitBySlot":       batchReadIsSplitBySlot,
	"OtherTransactionsAreNotSplit": otherTransactionsAreNotSplit,
	"AnyTransactionIsSplitIfAsked": anyTransactionIsSplitIfAsked,
	"ScriptSentOnceRunsEverywhere": scriptSentOnceRunsEverywhere,
	"TrackingReportsEachReadOnce":  trackingReportsEachReadOnce,
	"TrackingOptInAndNoLoop":       trackingOptInAndNoLoop,
	"TrackingBroadcasts":           trackingBroadcasts,
	"TrackingRedirectsInRESP2":     trackingRedirectsInRESP2,
	"Scripts": func(_ *testing.T, _ *Proxy, c *conn) {
		sha := c.do("SCRIPT LOAD return(redis.call('incr',KEYS[1]))")
		c.want(numbered("EVALSHA "+sha+" 1 k%d;", 9)+"EVALSHA "+sha+" 2 a b", strings.Repeat("1; ", 9)+"-CROSSSLOT...")
		c.want("SCRIPT EXISTS "+sha+" ff; SCRIPT FLUSH; SCRIPT EXISTS "+sha+"; EVAL return(7) 0", "[1 0]; OK; [0]; 7")
	},
	"ScriptThatSaysTryAgainRunsOnce": func(_ *testing.T, _ *Proxy, c *conn) {
		for _, code := range []string{"TRYAGAIN", "LOADING", "READONLY", "CLUSTERDOWN", "MOVED"} {
			c.want(`DEL n; EVAL redis.call('incr',KEYS[1])return{err='`+code+`\32later'} 1 n; GET n`, "...; -"+code+" later; 1")
		}
	},
	"PublishAlsoInMulti": func(t *testing.T, p *Proxy, c *conn) { // camellia#343
		one, two := dial(t, p.Addr()), dial(t, p.Addr())
		one.want("GET a; SUBSCRIBE news; SSUBSCRIBE a", "nil; [subscribe news 1]; [ssubscribe a 1]")
		two.want("SUBSCRIBE news; PSUBSCRIBE n*", "[subscribe news 1]; [psubscribe n* 2]")
		dial(t, p.sides[New].owner(0)).want("PUBSUB NUMSUB news", "[news 1]")
		c.want("PUBLISH news 1; PUBLISH other 1", "3; 0")
		two.expect(2, "[message news 1]; [pmessage n* news 1]")
		c.want("MULTI; SET a 1; PUBLISH news 2; EXEC", "OK; QUEUED; QUEUED; [OK ...]")
		one.expect(2, "[message news 1]; [message news 2]")
		c.want("SPUBLISH a 3", "1")
		one.expect(1, "[smessage a 3]")
		one.Close()
		two.Close()
		eventually(t, "the subscriptions to end", func() bool { return c.do("PUBLISH news 4; SPUBLISH a 4") == "0; 0" })
	},
	"LargeValues": func(_ *testing.T, _ *Proxy, c *conn) {
		value := strings.Repeat("v", 200_000)
		c.want(numbered("SET k%d "+value+";", 12)+"GET k0; PING; MGET k1 k2", strings.Repeat("OK; ", 12)+value+"; PONG; ["+value+" "+value+"]")
	},
}

func behaves(t *testing.T, p *Proxy) {
	for name, test := range behaviours {
		t.Run(name, func(t *testing.T) {
			for _, addr := range p.sides[New].nodes() {
				dial(t, addr).want("FLUSHALL", "OK")
			}
			test(t, p, dial(t, p.Addr()))
		})
	}
	eventually(t, "all buffers to come back", func() bool { return p.metric("buffer_bytes")+p.metric("in_flight") == 0 })
}

func TestRing(t *testing.T) {
	nodes := startRing(t, 3)
	transports(t, func(t *testing.T, o Options) {
		o.Server.Loops = 2
		behaves(t, startProxy(t, o, nodes[0].Addr))
	})
}
