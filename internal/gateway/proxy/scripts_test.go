package proxy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

const counting = "return(redis.call('incr',KEYS[1]))"

func shaOf(source string) string { return digestOf([]byte(source)).String() }

// runsEverywhere calls a script in a transaction for each of many keys.
func (c *conn) runsEverywhere(sha string) {
	c.t.Helper()
	if replies := c.do(numbered("MULTI; EVALSHA "+sha+" 1 k%d; EXEC;", 30)); strings.Contains(replies, "-") {
		c.t.Fatal(replies)
	}
}

func (c *conn) runsNowhere(sha string) {
	c.t.Helper()
	if replies := c.do(numbered("EVALSHA "+sha+" 1 k%d;", 30)); strings.Count(replies, "-NOSCRIPT") != 30 {
		c.t.Fatal(replies)
	}
}

// scriptSentOnceRunsEverywhere does what ioredis does: it does not wait for the reply to EVAL.
func scriptSentOnceRunsEverywhere(_ *testing.T, _ *Proxy, c *conn) {
	c.want("SCRIPT FLUSH", "OK")
	c.want("MULTI; EVAL "+counting+" 1 first; EXEC;"+numbered("MULTI; EVALSHA "+shaOf(counting)+" 1 k%d; EXEC;", 30)+"SCRIPT EXISTS "+shaOf(counting),
		strings.Repeat("OK; QUEUED; [1]; ", 31)+"[1]")
	c.want("MULTI; EVAL return(5) 0; EVALSHA "+shaOf("return(5)")+" 0; EXEC", "OK; QUEUED; QUEUED; [5 5]")
	c.want("SCRIPT FLUSH", "OK")
	c.runsNowhere(shaOf(counting))
}

func TestCallOvertookTheSourceOfItsScript(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		s.Net.Distance("proxy", "a", 100*time.Millisecond)
		s.dial(p.Addr()).want("EVAL "+counting+" 1 "+keyAt(p, "a")+"; EVALSHA "+strings.ToUpper(shaOf(counting))+" 1 "+keyAt(p, "b"), "1; 1")
	})
}

func TestScriptsWereLostInRestarts(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		const binary = "return('\xff\x00')"
		first := s.proxy("proxy", Options{})
		c := s.dial(first.Addr())
		c.want("EVAL "+binary+" 1 "+keyAt(first, "a")+"; SCRIPT LOAD return(2); MULTI; SCRIPT LOAD return(3); EXEC", "\xff\x00; ...; OK; QUEUED; [...]")
		first.Close()

		s.Stop("a")
		s.Add("d", "b")
		s.Settled()
		s.replace("b", "c")
		<-time.After(2 * time.Second)
		s.crash("c", "b", "d")
		s.settle()

		c = s.dial(s.proxy("proxy", Options{}).Addr())
		for _, source := range []string{binary, "return(2)", "return(3)"} {
			c.runsEverywhere(shaOf(source))
		}
	})
}

func TestScriptOutlastsTheCrashOfTheNodeThatRanIt(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		c := s.dial(p.Addr())
		c.want("EVAL "+counting+" 1 "+keyAt(p, "a"), "1")
		<-time.After(10 * time.Millisecond)

		s.crash("a", "b", "c")
		s.settle()
		c.runsEverywhere(shaOf(counting))
	})
}

func TestFlushedScriptDoesNotComeBack(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		// No flush reaches a member without slots.
		idle := s.Open("d", func(o *node.Options) { o.Weight = -1 }, "a:7001")
		check(t, idle.Node.Start(t.Context()))
		s.settle()

		c := s.dial(s.proxy("one", Options{}).Addr())
		c.do("SCRIPT LOAD return(1); EVAL return(2) 1 k")
		s.dial(idle.Addr).want("EVALSHA "+shaOf("return(2)")+" 0", "2")
		<-time.After(2 * time.Second)

		s.dial(s.proxy("two", Options{}).Addr()).want("SCRIPT FLUSH", "OK")
		c.runsNowhere(shaOf("return(1)"))
		s.replace("b", "a")
		s.settle()
		c.runsNowhere(shaOf("return(1)"))
		c.runsNowhere(shaOf("return(2)"))

		// Sent again, it is on offer again, also by a node that had kept it.
		s.dial(idle.Addr).want("EVAL return(2) 0", "2")
		c.runsEverywhere(shaOf("return(2)"))
	})
}

func TestFlushOfOneNodeLeavesTheOthersTheirScripts(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		a, b := s.dial("a:7001"), s.dial("b:7001")
		sha := a.do("SCRIPT LOAD return(1)")
		b.want("SCRIPT LOAD return(1); SCRIPT FLUSH; SCRIPT EXISTS "+sha, sha+"; OK; [0]")
		a.want("EVALSHA "+sha+" 0", "1")
	})
}

func TestGeneratedScriptsPushOutNoLoadedOne(t *testing.T) {
	if testing.Short() {
		t.Skip("slow with the race detector")
	}

	withSite(t, nil, func(t *testing.T, s *site) {
		c := s.dial(s.proxy("proxy", Options{}).Addr())
		loaded := c.do("SCRIPT LOAD return(0)")
		s.Add("d", "a")
		s.settle()
		c.runsEverywhere(loaded)

		for round := range 8 {
			c.do(numbered("EVAL return(-"+strings.Repeat("1", round+1)+".%d) 1 k%[1]d;", 700))
		}
		<-time.After(2 * time.Second)
		for _, name := range []string{"a", "b", "c"} {
			s.Stop(name)
		}
		s.settle()
		c.runsEverywhere(loaded)
	})
}

func TestUnknownScriptWaitsForASilentNodeOnce(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		s.Net.Pause("a", true)
		defer s.Net.Pause("a", false)

		began := time.Now()
		replies := s.dial(p.Addr()).do(numbered("EVALSHA %040d 1 "+keyAt(p, "b")+";", 50))
		if took := time.Since(began); strings.Count(replies, "-NOSCRIPT") != 50 || took > p.o.Timeout/2 {
			t.Errorf("after %v: %s", took, replies)
		}
	})
}

func TestFetchedScriptRunsWithTheRightsOfItsCall(t *testing.T) {
	users := func(o *node.Options) {
		o.Users = []string{"caller on >pw ~k* +evalsha +evalsha_ro +incr", "sender on >pw ~* +eval +incr"}
	}
	withSite(t, users, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{ClientAuth: true})
		sender := s.dialAs(p.Addr(), "sender", "pw")
		caller := s.dialAs(p.Addr(), "caller", "pw")
		call := " " + shaOf(counting) + " 1 " + keyAt(p, "b")

		sender.want("EVAL "+counting+" 1 "+keyAt(p, "a")+"; EVALSHA"+call, "1; -NOPERM...")
		caller.want("EVALSHA_RO"+call+"; EVALSHA"+call+"; EVALSHA "+shaOf(counting)+" 1 secret",
			"-ERR Write commands are not allowed...; 1; -NOPERM...")
	})
}

// unshared hides that scripts can be shared, and the proxy's user may not ask: to the proxy, these are nodes that share none.
func unshared(o *node.Options) {
	o.Scripts = struct{ exec.Scripts }{o.Scripts}
	o.Users = []string{"proxy on >pw ~* &* +@all -info"}
}

func TestLoadedScriptWasMissingOnANewNode(t *testing.T) {
	withSite(t, unshared, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{Upstream: Upstream{Username: "proxy", Password: "pw"}})
		c := s.dial(p.Addr())
		scriptSentOnceRunsEverywhere(t, p, c)

		flushed := c.do("SCRIPT LOAD return(1)")
		s.dial(s.proxy("other", Options{}).Addr()).want("SCRIPT FLUSH", "OK")
		loaded := c.do("SCRIPT LOAD return(2)")
		c.do("EVAL return(3) 1 k; EVALSHA " + shaOf("return(3)") + " 1 k; EVAL return(4) 1 k")

		s.Add("d", "a")
		s.settle()
		<-time.After(refreshEvery)
		s.dial("d:7001").want("SCRIPT EXISTS "+flushed+" "+loaded+" "+shaOf("return(3)")+" "+shaOf("return(4)"), "[0 1 1 0]")
		if n := len(p.sides[New].scripts.everywhere()); n != 2 {
			t.Errorf("the proxy spreads %d scripts", n)
		}
	})
}

func TestProxySpreadsOnlyAFewScriptsOfEval(t *testing.T) {
	var k keptScripts
	spread := 0
	for _, source := range strings.Fields(numbered("return(%d) ", 2*maxLoadedScripts)) {
		d := digestOf([]byte(source))
		k.noteSent(d, []byte(source))
		if k.promote(d) != nil {
			spread++
		}
	}

	if limit := maxLoadedScripts / evalShare; spread != limit || len(k.sent.order) > limit {
		t.Errorf("%d are spread, and %d remembered", spread, len(k.sent.order))
	}
}

func TestAskingForAScriptHeldUpTheOtherClients(t *testing.T) {
	for _, call := range []string{"EVALSHA %040d 1 {a}; GET {a}", "MULTI; EVALSHA %040d 1 {a}; EXEC", "EVALSHA %040d 0"} {
		withSite(t, nil, func(t *testing.T, s *site) {
			p := s.proxy("proxy", Options{})
			asked := ownerOf(p, "{a}")
			if strings.HasSuffix(call, " 0") {
				asked, _ = publishingNode(p)
			}
			for _, name := range []string{"a", "b", "c"} {
				if name != asked {
					s.Net.Distance(asked, name, 100*time.Millisecond)
				}
			}

			c := s.dial(p.Addr())
			other := s.dial(p.Addr())
			other.do("GET " + keyAt(p, asked))
			n := c.send(fmt.Sprintf(call, 1))

			<-time.After(25 * time.Millisecond) // they wait for as long as a healthy lookup may take
			began := time.Now()
			other.want("GET "+keyAt(p, asked), "nil")
			if took := time.Since(began); took > 2*time.Millisecond {
				t.Errorf("%s: another client has waited for %v", call, took)
			}
			c.expect(n, "...-NOSCRIPT...")
		})
	}
}

// The first call's lookup began before the script was sent, and must not answer for the second.
func TestOlderLookupHidesNoScript(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		s.Net.Distance("b", "c", 100*time.Millisecond)
		call := "EVALSHA " + shaOf(counting) + " 1 " + keyAt(p, "b")

		early := s.dial(p.Addr())
		early.send(call)
		<-time.After(50 * time.Millisecond)

		s.dial(p.Addr()).want("EVAL "+counting+" 1 "+keyAt(p, "c")+"; "+call+"; SET "+keyAt(p, "b")+" 7; "+call, "1; ...; OK; 8")
		if replies := s.dial(p.Addr()).do("GET " + keyAt(p, "b")); replies != "8" {
			t.Errorf("a call ran out of order: %s", replies)
		}
	})
}
