package proxy

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

func batchReadIsSplitBySlot(_ *testing.T, _ *Proxy, c *conn) {
	c.want("CLIENT SETINFO lib-name modern; MSET a 1 b 2; HSET h f v", "...; OK; 1")

	c.exec("EXISTS a; EXISTS b; EXISTS none", "[1 1 0]")
	c.exec("GET a; HGETALL h; PING; MGET b none a; EXISTS a b a; GET h; TTL b", "[1 [f v] PONG [2 nil 1] 3 -WRONGTYPE... -1]")
	c.exec("GET a; SINTER a b", "-CROSSSLOT ...")

	// Whoever watches or writes wants the reads to be of one instant.
	c.exec("GET a; GETEX b PERSIST", "-CROSSSLOT ...")
	c.exec("GET a; DEL b", "-CROSSSLOT ...")
	c.want("WATCH a", "OK")
	c.exec("GET a; GET b", "-CROSSSLOT ...")

	c.want("CONFIG SET split-transactions off", "OK")
	c.exec("GET a; GET b", "-CROSSSLOT ...")
	c.want("CONFIG SET split-transactions on; MGET a b", "OK; [1 2]")
}

func anyTransactionIsSplitIfAsked(_ *testing.T, _ *Proxy, c *conn) {
	c.want("CLIENT SETINFO lib-name modern; CONFIG SET split-transactions ALL; CONFIG GET split-*", "...; OK; [split-transactions all]")
	defer c.want("CONFIG SET split-transactions on", "OK")

	c.exec("INCR a; INCRBY b 5; GET a; INCR a; PING; SET c x NX; INCR c; MGET a b none; EXISTS a b a; MSET d 1 e", "[1 5 1 2 PONG OK -ERR value is not... [2 5 nil] 3 -ERR wrong number...]")
	c.exec("EVAL "+counting+" 1 a; EVALSHA "+shaOf(counting)+" 1 b; EVAL return(7) 0", "[3 6 7]")

	// A command that fits no slot, or cannot be queued, aborts everything. So does WATCH.
	for _, whole := range []string{"RENAME a b", "MSETNX x 1 y 1", "EVAL " + counting + " 2 a b"} {
		c.exec("INCR a; INCR b;"+whole, "-CROSSSLOT ...nothing was executed...")
	}
	c.want("MULTI; INCR a; INCR; INCR b; EXEC", "OK; QUEUED; -ERR wrong number...; QUEUED; -EXECABORT...")
	c.want("WATCH a", "OK")
	c.exec("INCR a; INCR b", "-CROSSSLOT ...a retry may count twice...")
	c.want("MGET a b", "[3 6]")

	// Replies keep their types.
	c.send("MULTI; LPOP none 1; GET other; EXEC")
	c.read(3)
	if reply := string(c.raw()); reply != "*2\r\n*-1\r\n$-1\r\n" {
		c.t.Errorf("the two nulls are %q", reply)
	}
	c.do("HELLO 3; HSET h f v; ZADD z 1.5 m")
	c.send("MULTI; HGETALL h; ZSCORE z m; EXEC")
	c.read(3)
	if reply := string(c.raw()); reply != "*2\r\n%1\r\n$1\r\nf\r\n$1\r\nv\r\n,1.5\r\n" {
		c.t.Errorf("the map and the double are %q", reply)
	}
}

func TestSplitTransactionRanInPartAlthoughANodeRefusedACommand(t *testing.T) {
	users := func(o *node.Options) { o.Users = []string{"app on >pw ~k* &* +@all -append"} }
	withSite(t, users, func(t *testing.T, s *site) {
		for name, o := range map[string]Options{"own user": {Upstream: Upstream{Username: "app", Password: "pw"}}, "client": {ClientAuth: true}, "default": {}} {
			o.Split = SplitAll
			o.Server.MaxValue = 1 << 20
			p := s.proxy(name, o)
			a, b := keyAt(p, "a"), keyAt(p, "b")
			var c *conn
			if o.ClientAuth {
				c = s.dialAs(p.Addr(), "app", "pw")
			} else {
				c = s.dial(p.Addr())
			}
			c.do("CLIENT SETINFO lib-name modern; DEL " + a + " " + b)

			c.exec("INCR "+a+"; SET "+b+" "+strings.Repeat("v", 300<<10), "-EXECABORT ...RCTOOLARGE...")
			if name != "default" {
				c.exec("INCR "+a+"; APPEND "+b+" v", "-EXECABORT ...NOPERM...")
				c.exec("INCR "+a+"; DEL "+b+" secret", "-EXECABORT ...NOPERM...")
			}
			c.exec("INCR "+a+"; MSETEX 2 "+b+" 1 k0 1 EX 9; INCR "+b, "[1 1 2]")
		}
	})
}

func TestNothingOfASplitTransactionIsRepeated(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{Split: SplitAll})
		a, b := keyAt(p, "a"), keyAt(p, "b")
		c := s.dial(p.Addr())
		c.exec("INCR "+a+"; INCR "+b, "[1 1]")

		s.Net.Pause("a", true)
		c.exec("INCR "+a+"; INCR "+b+"; GET "+a, "[-RCUNAVAILABLE ...may have been executed 2 -RCUNAVAILABLE ...]")
		s.Net.Pause("a", false)
		<-time.After(5 * time.Second)
		if got := c.do("MGET " + a + " " + b); got != "[1 2]" && got != "[2 2]" {
			t.Error(got)
		}
	})
}

func TestMessageOfASplitTransactionFollowsItsWrites(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{Split: SplitAll})
		near, others := publishingNode(p)
		key := keyAt(p, others[0])
		subscriber := s.dial(near + ":7001")
		subscriber.do("SUBSCRIBE changed")

		s.Net.Distance("proxy", others[0], 100*time.Millisecond)
		s.dial(p.Addr()).send("MULTI; INCR " + key + "; INCR " + keyAt(p, near) + "; PUBLISH changed 1; EXEC; PUBLISH changed 2")
		subscriber.expect(1, "[message changed 1]")
		s.dial(others[0]+":7001").want("GET "+key, "1")
	})
}

func TestScriptsOfASplitTransactionReachEachOthersSlots(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{Split: SplitAll})
		a, b := " 1 "+keyAt(p, "a"), " 1 "+keyAt(p, "b")
		s.Net.Distance("proxy", "a", 100*time.Millisecond)

		s.dial(p.Addr()).exec("EVAL "+counting+a+"; EVAL return(2)"+b+"; EVALSHA "+shaOf("return(2)")+a+"; EVALSHA_RO "+shaOf(counting)+b+
			"; EVALSHA "+shaOf(counting)+b+"; SCRIPT LOAD return(3); EVALSHA "+shaOf("return(3)")+b,
			"[1 2 2 -ERR Write commands are not allowed... 1 "+shaOf("return(3)")+" 3]")
	})
}

func TestRefusedDiscardOpenedConnectionsWithoutAWord(t *testing.T) {
	users := func(o *node.Options) { o.Users = []string{"proxy on >pw ~* &* +@all -discard"} }

	withSite(t, users, func(t *testing.T, s *site) {
		var log sharedLog
		c := s.dial(s.proxy("proxy", log.into(Options{Split: SplitAll, Upstream: limitedUser})).Addr())
		c.exec("INCR a; INCR b", "[1 1]")
		c.exec("INCR a; INCR b", "[2 2]")

		if lines := log.count("allow +discard"); lines != 1 {
			t.Errorf("%d lines in the log: %s", lines, &log.text)
		}
	})
}
