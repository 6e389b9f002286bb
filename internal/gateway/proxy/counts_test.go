package proxy

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

func TestProxiesCountedOnlyTheirOwnSubscribers(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		one := s.proxy("one", Options{})
		two := s.proxy("two", Options{})
		asking := s.dial(s.proxy("three", Options{}).Addr())

		var last *conn
		for _, p := range []*Proxy{one, two, two, two} {
			last = s.dial(p.Addr())
			last.do("SUBSCRIBE requests; SSUBSCRIBE room,1; PSUBSCRIBE r*")
		}
		s.dial(one.Addr()).do("SUBSCRIBE only; PSUBSCRIBE o*")
		s.dial("a:7001").do("SUBSCRIBE direct")

		const all = "PUBSUB NUMSUB requests only none; PUBSUB SHARDNUMSUB room,1; PUBSUB CHANNELS; PUBSUB SHARDCHANNELS r*; PUBSUB NUMPAT"
		asking.want(all, "[requests 4 only 1 none 0]; [room,1 4]; [only requests]; [room,1]; 2")
		asking.want("HELLO 3; PUBSUB NUMSUB requests; PUBSUB CHANNELS a b", "...; [requests 4]; -ERR unknown subcommand...")

		// Cluster clients add these up.
		s.dial("b:7001").want("PUBSUB NUMSUB requests", "[requests 2]")

		last.do("UNSUBSCRIBE requests")
		asking.want("PUBSUB NUMSUB requests", "[requests 3]")
		last.Close()

		for _, name := range []string{"a", "b", "c"} {
			s.replace(name, map[string]string{"a": "b", "b": "c", "c": "a"}[name])
		}
		s.settle()
		asking.want(all, "[requests 3 only 1 none 0]; [room,1 3]; [only requests]; [room,1]; 2")

		two.Close()
		<-time.After(time.Second)
		asking.want("PUBSUB NUMSUB requests", "[requests 1]")
	})
}

func TestPubSubStaysLocalIfToldToOrWithoutTheRight(t *testing.T) {
	users := func(o *node.Options) { o.Users = []string{"proxy on >pw ~* &* +@all -pubsub"} }

	withSite(t, users, func(t *testing.T, s *site) {
		var log sharedLog
		own := s.proxy("own", Options{CountOwnOnly: true})
		limited := s.proxy("limited", log.into(Options{Upstream: limitedUser}))
		for _, p := range []*Proxy{own, own, limited} {
			s.dial(p.Addr()).do("SUBSCRIBE requests")
		}

		s.dial(own.Addr()).want("PUBSUB NUMSUB requests", "[requests 2]")
		s.dial(limited.Addr()).want("PUBSUB NUMSUB requests; PUBSUB NUMPAT", "[requests 1]; 0")
		if lines := log.count("counts only this proxy's subscribers"); lines != 1 {
			t.Errorf("%d lines in the log: %s", lines, &log.text)
		}
	})
}

func TestPubSubStaysLocalBeforeAnEarlierRelease(t *testing.T) {
	t.Parallel()
	earlier := startScripted(t, func(_ int, line string) string {
		switch {
		case line == "RING HELP":
			return "*0"
		case strings.HasPrefix(line, "PUBSUB"):
			return "*2\r\n+requests\r\n:7"
		}
		return ""
	})

	dial(t, startProxy(t, Options{}, earlier.addrs[0]).Addr()).want("PUBSUB NUMSUB requests", "[requests 0]")
}

func TestOwnCountPassedForThatOfAllWhileNoNodeAnswered(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		c := s.dial(p.Addr())
		s.dial(s.proxy("other", Options{}).Addr()).do("SUBSCRIBE requests")

		first, others := publishingNode(p)
		s.Net.Block("proxy", first, true)
		c.want("PUBSUB NUMSUB requests", "[requests 1]")

		for _, name := range others {
			s.Net.Block("proxy", name, true)
		}
		c.want("PUBSUB NUMSUB requests", "-RCUNAVAILABLE...")
	})
}

func TestCountBelowTheProxysOwnIsNoAnswer(t *testing.T) {
	// A node forgets the subscriptions of a connection that ends. Those of the proxy end here before it has noticed.
	forget := func(s *site, name string) {
		s.dial(name + ":7001").do("CLIENT KILL TYPE pubsub")
	}

	for question, want := range map[string]string{
		"PUBSUB NUMSUB none requests": "[none 0 requests 2]",
		"PUBSUB SHARDNUMSUB room":     "[room 2]",
		"PUBSUB CHANNELS r*":          "[requests]",
		"PUBSUB NUMPAT":               "1",
	} {
		withSite(t, nil, func(t *testing.T, s *site) {
			p := s.proxy("proxy", Options{KeepAfterGap: true})
			for range 2 {
				s.dial(p.Addr()).do("SUBSCRIBE requests; SSUBSCRIBE room; PSUBSCRIBE r*")
			}
			c := s.dial(p.Addr())
			c.want(question, want)

			first, others := publishingNode(p)
			forget(s, first)
			c.want(question, want)

			for _, name := range others {
				forget(s, name)
			}
			if got := c.do(question); got != want && !strings.HasPrefix(got, "-RCUNAVAILABLE") {
				t.Errorf("%s gives %s, want %s or an error", question, got, want)
			}
		})
	}
}

func TestPublishCountsTheSubscribersOfAllProxies(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		one := s.proxy("one", Options{})
		two := s.proxy("two", Options{})

		var last *conn
		for _, p := range []*Proxy{one, one, two, two, two} {
			last = s.dial(p.Addr())
			last.do("SUBSCRIBE news; SSUBSCRIBE room; PSUBSCRIBE n*")
		}

		const script = "return(redis.call('publish','news','m'))"
		for _, p := range []*Proxy{one, two, s.proxy("three", Options{})} {
			c := s.dial(p.Addr())
			c.want("PUBLISH news m; PUBLISH night m; SPUBLISH room m; PUBLISH other m", "10; 5; 5; 0")
			c.want("EVAL "+script+" 1 k; MULTI; SET k v; PUBLISH news m; EXEC", "10; OK; QUEUED; QUEUED; [OK 10]")
		}

		last.Close()
		s.replace("a", "b")
		s.settle()
		s.dial(one.Addr()).want("PUBLISH news m; SPUBLISH room m", "8; 4")
	})
}

func TestPublishCountsEachOwnSubscriberOnceWhereTheNodesAreNotTold(t *testing.T) {
	for name, o := range map[string]Options{
		"pubsub-counts own":   {CountOwnOnly: true},
		"without client|capa": {Upstream: Upstream{Username: "plain", Password: "pw"}},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, withoutOwnFeeds, func(t *testing.T, s *site) {
				p := s.proxy("proxy", o)
				for range 3 {
					s.dial(p.Addr()).do("SUBSCRIBE news; SSUBSCRIBE room")
				}

				s.dial(p.Addr()).want("PUBLISH news m; SPUBLISH room m; PUBSUB NUMSUB news", "3; 3; [news 3]")
			})
		})
	}
}
