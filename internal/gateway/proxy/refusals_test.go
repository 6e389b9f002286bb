package proxy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestSlowNodeClosedSubscribersThatHadMissedNothing(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		s.dial(p.Addr()).do("SUBSCRIBE first")

		_, others := publishingNode(p)
		s.Net.Pause(others[0], true)
		time.AfterFunc(2*time.Second, func() { s.Net.Pause(others[0], false) })
		l := listen(s.dial(p.Addr()), "SUBSCRIBE reply")

		s.dial(others[0] + ":7001").do("PUBLISH reply done")
		if got, closed := l.look(); closed || len(got["reply"]) != 1 || p.messageGaps() != 0 {
			t.Errorf("%v, closed: %t, %d gaps", got, closed, p.messageGaps())
		}
	})
}

func TestSubscribeWaitsForASilentNodeOnlyUntilThatIsGivenUp(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		leaving := s.dial(p.Addr())
		leaving.do("SUBSCRIBE first")

		_, others := publishingNode(p)
		s.Net.Pause(others[0], true)
		defer s.Net.Pause(others[0], false)

		began := time.Now()
		leaving.do("UNSUBSCRIBE first")
		if took := time.Since(began); took > p.o.Timeout/2 {
			t.Errorf("UNSUBSCRIBE took %v", took)
		}

		l := listen(s.dial(p.Addr()), "SUBSCRIBE reply")
		if took := time.Since(began); took > untilGivenUp {
			t.Errorf("SUBSCRIBE took %v", took)
		}

		began = time.Now()
		s.dial(p.Addr()).want("SUBSCRIBE later", "[subscribe later 1]")
		if took := time.Since(began); took > p.o.Timeout/10 {
			t.Errorf("the next SUBSCRIBE took %v", took)
		}

		s.dial(p.Addr()).do("PUBLISH reply done")
		if got, closed := l.look(); closed || len(got["reply"]) != 1 {
			t.Errorf("%v, closed: %t", got, closed)
		}
	})
}

// withChannels gives the proxy's user some channels only.
func withChannels(patterns string) func(*node.Options) {
	return func(o *node.Options) { o.Users = []string{"proxy on >pw ~* +@all " + patterns} }
}

var limitedUser = Upstream{Username: "proxy", Password: "pw"}

func TestRefusedSubscriptionWasConfirmedAndDeaf(t *testing.T) {
	withSite(t, withChannels("&open*"), func(t *testing.T, s *site) {
		var log sharedLog
		p := s.proxy("proxy", log.into(Options{Upstream: limitedUser}))
		c := s.dial(p.Addr())
		publisher := s.dial("a:7001")

		// Messages for a refused command must not follow its error.
		stop := publish(publisher, "PUBLISH open2 #")
		s.Net.Distance("proxy", "b", 100*time.Millisecond)
		for _, command := range []string{"SUBSCRIBE open2 secret", "PSUBSCRIBE *", "SSUBSCRIBE secret"} {
			c.want(command, "-NOPERM...")
			c.want("PING", "PONG")
		}
		stop()

		c.want("SUBSCRIBE open1; SUBSCRIBE open1 secret", "[subscribe open1 1]; -NOPERM...")
		publisher.do("PUBLISH open1 still")
		c.expect(1, "[message open1 still]")

		<-time.After(time.Second)
		publisher.want("PUBSUB CHANNELS", "[open1]")
		if lines := log.count("refuses subscriptions"); lines != 1 || p.messageGaps() != 0 {
			t.Errorf("%d lines in the log, %d gaps", lines, p.messageGaps())
		}
	})
}

func TestSubscriptionThatANewNodeRefusesIsAGap(t *testing.T) {
	withSite(t, withChannels("&*"), func(t *testing.T, s *site) {
		staying := s.proxy("staying", Options{Upstream: limitedUser, KeepAfterGap: true})
		closing := s.proxy("closing", Options{Upstream: limitedUser})
		stays := listen(s.dial(staying.Addr()), "SUBSCRIBE news")
		goes := listen(s.dial(closing.Addr()), "SUBSCRIBE news")

		d := s.Open("d", withChannels("&other"), "a:7001")
		check(t, d.Node.Start(t.Context()))
		if _, closed := goes.look(); !closed || staying.messageGaps() != 1 {
			t.Errorf("closed: %t, %d gaps", closed, staying.messageGaps())
		}
		s.dial(closing.Addr()).want("SUBSCRIBE news", "-NOPERM...")

		atD := s.dial(d.Addr)
		atD.want("ACL SETUSER proxy &*", "OK")
		<-time.After(retryRefusedEvery + time.Second)
		atD.do("PUBLISH news again")
		if got, closed := stays.look(); closed || fmt.Sprint(got) != "map[news:[again]]" {
			t.Errorf("once the node allows it: %v, closed: %t", got, closed)
		}
	})
}

// Two proxies ask for 40 MiB of names, which each of them may, and a node of 512 MiB, but not a small one.
func TestShardChannelsBeyondOneNodesLimitWereConfirmedAndDeaf(t *testing.T) {
	if testing.Short() {
		t.Skip("slow with the race detector")
	}

	for memory, wanted := range map[int64]string{64 << 20: "-RCBUSY", 512 << 20: ""} {
		withSite(t, func(o *node.Options) { o.MaxMemory = memory }, func(t *testing.T, s *site) {
			refusal := ""
			for _, name := range []string{"one", "two"} {
				c := s.dial(s.proxy(name, Options{}).Addr())
				for i := 0; i < 400 && refusal == ""; i++ {
					channel := fmt.Sprint(name, i, strings.Repeat("x", 50<<10))
					_, err := c.Write(resp.AppendCommandStrings(nil, "SSUBSCRIBE", channel))
					check(t, err)

					if reply := c.read(1); reply[0] == '-' {
						refusal = strings.Fields(reply)[0]
					}
				}
			}

			if refusal != wanted {
				t.Errorf("with %d MiB the answer is %q", memory>>20, refusal)
			}
		})
	}
}
