//go:build integration

package proxy

import (
	"strings"
	"testing"
)

func TestRedisCluster(t *testing.T) {
	t.Parallel()
	first, second := dial(t, startRedis(t, "--cluster-enabled", "yes")), dial(t, startRedis(t, "--cluster-enabled", "yes"))
	first.want("CLUSTER ADDSLOTSRANGE 0 8191; CLUSTER SET-CONFIG-EPOCH 1", "OK; OK")
	second.want("CLUSTER ADDSLOTSRANGE 8192 16383; CLUSTER SET-CONFIG-EPOCH 2; CLUSTER MEET "+strings.Replace(first.Addr, ":", " ", 1), "OK; OK; OK")
	eventually(t, "the cluster", func() bool {
		return strings.Count(first.do("CLUSTER INFO")+second.do("CLUSTER INFO"), "cluster_state:ok") == 2
	})
	p := startProxy(t, Options{}, first.Addr)
	behaves(t, p)

	t.Run("CommandsComeFromTheServer", func(t *testing.T) {
		c := dial(t, p.Addr())
		c.want("FLUSHALL; hset a f 1; HGETALL a; MGET a b; HGET a; SAVE", "OK; 1; [f 1]; [nil nil]; -ERR wrong number...; -ERR the proxy does not...")
		c.want("XADD {a}s 1-1 f v; XREAD STREAMS {a}s 0; XINFO GROUPS {a}s; ZADD {a}z 1 m; ZUNION 1 {a}z; FUNCTION FLUSH", "1-1; [[{a}s ...]]; []; 1; [m]; OK")
	})
	t.Run("KeyspaceEventsOfAllNodes", func(t *testing.T) {
		c := dial(t, p.Addr())
		c.want("SUBSCRIBE __keyevent@0__:set", "[subscribe ...]")
		for key, node := range map[string]string{"b": first.Addr, "a": second.Addr} {
			dial(t, node).want("CONFIG SET notify-keyspace-events EA; SET "+key+" 1", "OK; OK")
			c.expect(1, "[message __keyevent@0__:set "+key+"]")
		}
	})
	t.Run("NoTryAgainAskOrMovedReachesTheClient", func(t *testing.T) { // envoy#31038, envoy#21564
		c, migrate := dial(t, p.Addr()), "MIGRATE "+strings.Replace(second.Addr, ":", " ", 1)
		c.want("FLUSHALL; MSET {b}1 1 {b}2 2", "OK; OK")
		to := second.do("CLUSTER MYID")
		second.want("CLUSTER SETSLOT 3300 IMPORTING "+first.do("CLUSTER MYID"), "OK")
		first.want("CLUSTER SETSLOT 3300 MIGRATING "+to+";"+migrate+" {b}1 0 30000", "OK; OK")
		c.want("MGET {b}1 {b}2", "[1 2]")
		c.want("INCR {b}1; INCR {b}2; INCR {b}1; MULTI; INCR {b}1; EXEC; RPUSH {b}l x; BLPOP {b}l 0", "2; 3; 3; OK; QUEUED; [4]; 1; [{b}l x]")
		first.want(migrate+" {b}2 0 30000", "OK")
		second.want("CLUSTER SETSLOT 3300 NODE "+to, "OK")
		first.want("CLUSTER SETSLOT 3300 NODE "+to, "OK")
		c.want("MULTI; INCR {b}1; EXEC; MGET {b}1 {b}2", "OK; QUEUED; [5]; [5 3]")
	})
}

func TestSingleServerAndBlockingCommands(t *testing.T) {
	addr := startRedis(t)
	transports(t, func(t *testing.T, o Options) {
		p := startProxy(t, o, addr)
		c, waiter := dial(t, p.Addr()), dial(t, p.Addr())
		c.want("FLUSHALL; MSETNX a 1 b 2; MULTI; RENAME a b; DBSIZE; EXEC; SCAN 0", "OK; 1; OK; QUEUED; QUEUED; [OK 1]; [0 [b]]")
		waiter.send("GET b; BRPOP q1 q2 0; GET b; BLPOP q1 0")
		waiter.expect(1, "1")
		c.want("INCR b; RPUSH q2 job", "2; 1")
		waiter.expect(2, "[q2 job]; 2")
		eventually(t, "BLPOP to block", func() bool { return p.blocked.Load() == 1 })
		waiter.send(strings.Repeat("GET b;", 2000)) // it is paused, and must notice all the same
		waiter.Close()
		eventually(t, "BLPOP to end with its client", func() bool { return p.metric("pinned_links") == 0 })
	})
}
