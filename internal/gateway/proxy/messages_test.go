package proxy

import (
	"fmt"
	"log/slog"
	"maps"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// listener keeps what a subscriber gets, by channel.
type listener struct {
	mu     sync.Mutex
	got    map[string][]string
	closed bool
}

func listen(c *conn, subscriptions string) *listener {
	c.do(subscriptions)
	check(c.t, c.SetDeadline(time.Time{}))
	l := &listener{got: map[string][]string{}}

	go func() { // ends with the connection
		for l.note(c.Next()) {
		}
	}()
	return l
}

func (l *listener) note(push []byte, err error) (open bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.closed = err != nil
	if !l.closed {
		words := texts(decode(push))
		channel := words[len(words)-2]
		l.got[channel] = append(l.got[channel], words[len(words)-1])
	}
	return !l.closed
}

func (l *listener) look() (got map[string][]string, closed bool) {
	<-time.After(2 * time.Second)
	l.mu.Lock()
	defer l.mu.Unlock()

	return maps.Clone(l.got), l.closed
}

// publish sends commands with a rising number in place of #, until stop returns how many rounds there were.
func publish(c *conn, commands string) (stop func() int) {
	quit := make(chan struct{})
	rounds := make(chan int)

	go func() { // ends with stop
		for n := 0; ; n++ {
			select {
			case <-quit:
				rounds <- n
				return
			case <-time.After(10 * time.Millisecond):
			}
			if replies := c.do(strings.ReplaceAll(commands, "#", strconv.Itoa(n))); strings.Contains(replies, "-") {
				c.t.Errorf("round %d: %s", n, replies)
			}
		}
	}()

	return func() int {
		close(quit)
		return <-rounds
	}
}

func wantSequence(t *testing.T, channel string, got []string, prefix string, n int) {
	t.Helper()
	for i, message := range got {
		if message != prefix+strconv.Itoa(i) {
			t.Errorf("%s: message %d is %s, among %v", channel, i, message, got[i:min(i+8, len(got))])
			return
		}
	}
	if len(got) != n {
		t.Errorf("%s: %d of %d messages", channel, len(got), n)
	}
}

func TestPlannedChangesLostMessages(t *testing.T) {
	const script = "return(redis.call('publish',ARGV[1],ARGV[2]))"

	// The subscriber's proxy is far from one node, so its messages are overtaken unless the proxy waits for them.
	for _, far := range []string{"a", "b", "c", "d"} {
		t.Run(far, func(t *testing.T) {
			t.Parallel()
			withSite(t, nil, func(t *testing.T, s *site) {
				p := s.proxy("listening", Options{})
				s.Net.Distance("listening", far, 60*time.Millisecond)
				l := listen(s.dial(p.Addr()), "SUBSCRIBE plain; SUBSCRIBE same; SUBSCRIBE keyless; PSUBSCRIBE script*; PSUBSCRIBE __keyevent*;"+numbered("SSUBSCRIBE shard%d;", 4))

				stop := publish(s.dial(s.proxy("publishing", Options{}).Addr()), "PUBLISH plain #; PUBLISH same twin; SET {event}# v; EVAL "+script+" 0 keyless #;"+
					numbered("SPUBLISH shard%d #; EVAL "+script+" 1 k%[1]d script%[1]d #;", 4))
				s.Add("d", "a")
				s.Settled()
				s.replace("a", "b")
				s.replace("b", "c")
				s.replace("c", "a")
				s.Stop("d")
				<-time.After(time.Second)
				n := stop()

				got, closed := l.look()
				for _, channel := range strings.Fields("plain keyless" + numbered(" shard%d script%[1]d", 4)) {
					wantSequence(t, channel, got[channel], "", n)
				}
				wantSequence(t, "events", got["__keyevent@0__:set"], "{event}", n)
				if len(got["same"]) != n || closed || p.messageGaps() != 0 || n < 100 {
					t.Errorf("%d of %d equal messages, closed: %t, %d gaps", len(got["same"]), n, closed, p.messageGaps())
				}
			})
		})
	}
}

// sharedLog is the log of a proxy, which a test reads meanwhile.
type sharedLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *sharedLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.text.Write(line)
}

func (l *sharedLog) count(words string) int {
	l.mu.Lock()
	defer l.mu.Unlock()

	return strings.Count(l.text.String(), words)
}

func (l *sharedLog) into(o Options) Options {
	o.Server.Logger = slog.New(slog.NewTextHandler(l, nil))
	return o
}

// withoutOwnFeeds is a user who may not ask for them. Its proxy subscribes as in front of Redis.
func withoutOwnFeeds(o *node.Options) { o.Users = []string{"plain on >pw ~* &* +@all -client|capa"} }

func TestLostMessagesWereHiddenFromSubscribers(t *testing.T) {
	if testing.Short() {
		t.Skip("slow with the race detector")
	}

	faults := map[string]func(s *site, name string, others []string){
		"crash": func(s *site, name string, others []string) { s.crash(name, others...) },
		"silence": func(s *site, name string, others []string) {
			s.Net.Pause(name, true)
			<-time.After(5 * time.Second)
			s.crash(name, others...)
		},
		"stop without a handover": func(s *site, name string, others []string) {
			s.Get(name).Node.Stay()
			s.Stop(name)
			s.bury(name, others...)
		},
	}

	for fault, happen := range faults {
		for _, as := range []Upstream{{}, {Username: "plain", Password: "pw"}} {
			t.Run(fault+" "+as.Username, func(t *testing.T) {
				t.Parallel()
				withSite(t, withoutOwnFeeds, func(t *testing.T, s *site) {
					var log sharedLog
					staying := s.proxy("staying", log.into(Options{Upstream: as, KeepAfterGap: true}))
					closing := s.proxy("closing", Options{Upstream: as})
					stays := listen(s.dial(staying.Addr()), "SUBSCRIBE news")
					goes := listen(s.dial(closing.Addr()), "HELLO 3; PSUBSCRIBE n*")
					other := s.dial(closing.Addr())

					name, others := publishingNode(closing)
					happen(s, name, others)
					s.settle()
					if _, closed := goes.look(); !closed {
						t.Error("the subscriber was not told")
					}

					back := listen(s.dial(closing.Addr()), "SUBSCRIBE news")
					other.want("PUBLISH news again", "2")
					for _, l := range []*listener{stays, back} {
						if got, closed := l.look(); closed || fmt.Sprint(got) != "map[news:[again]]" {
							t.Errorf("afterwards: %v, closed: %t", got, closed)
						}
					}
					if gaps := staying.metric("message_gaps_total"); gaps != 1 || log.count("may have missed messages") != 1 {
						t.Errorf("%v gaps; the log has: %s", gaps, &log.text)
					}
				})
			})
		}
	}
}

func TestSubscribersAreClosedOnlyOnceTheyCanHearAgain(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		l := listen(s.dial(p.Addr()), "SUBSCRIBE news")
		cutOff := func(cut bool) {
			for _, name := range []string{"a", "b", "c"} {
				s.Net.Block("proxy", name, cut)
			}
			<-time.After(10 * time.Second)
		}

		cutOff(true)
		if _, closed := l.look(); closed {
			t.Error("closed while no node could be heard")
		}
		cutOff(false)
		if _, closed := l.look(); !closed {
			t.Error("not closed afterwards")
		}
	})
}

func TestNodeOutOfTheProxysReachIsHeardThroughAnother(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{KeepAfterGap: true})
		l := listen(s.dial(p.Addr()), "SUBSCRIBE news")
		atA := s.dial("a:7001")

		s.Net.Block("proxy", "a", true)
		<-time.After(5 * time.Second)
		atA.do("PUBLISH news 0")
		s.dial("b:7001").do("PUBLISH news 1")
		<-time.After(time.Second)

		s.Net.Block("proxy", "a", false)
		<-time.After(5 * time.Second)
		atA.do("PUBLISH news 2")

		if got, _ := l.look(); len(got["news"]) != 3 || p.messageGaps() != 2 {
			t.Errorf("%v after %d gaps", got, p.messageGaps())
		}
	})
}

func TestSilentNodeDoesNotStallSubscribe(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{KeepAfterGap: true})
		c := s.dial(p.Addr())
		c.do("SUBSCRIBE first")

		_, others := publishingNode(p)
		s.Net.Pause(others[0], true)
		began := time.Now()
		for i := range 20 {
			c.do(fmt.Sprint("SUBSCRIBE news", i))
		}
		if took := time.Since(began); took > p.o.Timeout/2 {
			t.Errorf("20 subscriptions took %v", took)
		}

		s.dial(p.Addr()).want("PUBLISH news19 m", "1")
		c.expect(1, "[message news19 m]")
		s.Net.Pause(others[0], false)
	})
}

func TestNewNodeThatIsFoundTooLateIsAGap(t *testing.T) {
	if testing.Short() {
		t.Skip("slow with the race detector")
	}

	for name, size := range map[string]int{"replayed": 100, "too many to keep": 200_000} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withSite(t, nil, func(t *testing.T, s *site) {
				p := s.proxy("proxy", Options{})
				l := listen(s.dial(p.Addr()), "SUBSCRIBE news")

				d := s.Open("d", nil, "a:7001")
				s.dial(d.Addr).do(numbered("PUBLISH news %d; PUBLISH other "+strings.Repeat("v", size)+";", 30))
				check(t, d.Node.Start(t.Context()))

				got, closed := l.look()
				if closed != (size > 100) {
					t.Errorf("closed: %t, after %d messages", closed, len(got["news"]))
				}
				if !closed {
					wantSequence(t, "news", got["news"], "", 30)
				}
			})
		})
	}
}

func TestPatternsMissedTheEventsOfOtherNodes(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		l := listen(s.dial(p.Addr()), "PSUBSCRIBE *; SUBSCRIBE __keys")
		s.dial(p.Addr()).do(numbered("SET k%d v;", 30) + "PUBLISH __keys once")

		if got, _ := l.look(); len(got["__keyevent@0__:set"]) != 30 || len(got["__keys"]) != 2 {
			t.Errorf("want 30 events, and one message for each subscription: %v", got)
		}
	})
}

func TestProxyHasMoreSubscriptionsThanOneClientMay(t *testing.T) {
	if testing.Short() {
		t.Skip("slow with the race detector")
	}

	withSite(t, nil, func(t *testing.T, s *site) {
		const each = 10_000
		p := s.proxy("proxy", Options{})
		var last *conn
		for _, prefix := range []string{"x", "y"} {
			last = s.dial(p.Addr())
			_, err := last.Write(resp.AppendCommandStrings(nil, strings.Fields("SUBSCRIBE"+numbered(" "+prefix+"%d", each))...))
			check(t, err)
			last.read(each)
		}

		s.dial("b:7001").want("PUBSUB NUMSUB x0 y0 y9999; PUBLISH y9999 m", "[x0 1 y0 1 y9999 1]; 1")
		last.expect(1, "[message y9999 m]")
	})
}
