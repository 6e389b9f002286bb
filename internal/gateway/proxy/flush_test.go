package proxy

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const flushedPages = 300

// pagesLeft counts the pages that a new client of a proxy finds.
func (s *site) pagesLeft(p *Proxy) int {
	return strings.Count(s.dial(p.Addr()).do(numbered("GET page:%d;", flushedPages)), "old")
}

func (s *site) storePages(p *Proxy) {
	s.dial(p.Addr()).do(numbered("SET page:%d old;", flushedPages))
	if left := s.pagesLeft(p); left != flushedPages {
		s.t.Fatalf("%d pages are stored, want %d", left, flushedPages)
	}
}

// flushes are the ways to send one. Each returns the reply.
var flushes = map[string]func(*site, *Proxy) string{
	"FLUSHALL": func(s *site, p *Proxy) string { return s.dial(p.Addr()).do("FLUSHALL") },
	"FLUSHDB":  func(s *site, p *Proxy) string { return s.dial(p.Addr()).do("FLUSHDB ASYNC") },
	"flush_all": func(s *site, p *Proxy) string {
		c, err := s.Net.Dialer("client")(s.t.Context(), p.MemcachedAddr())
		check(s.t, err)
		defer c.Close()

		_, err = fmt.Fprint(c, "flush_all\r\n")
		check(s.t, err)
		line, err := bufio.NewReader(c).ReadString('\n')
		check(s.t, err)

		return strings.TrimSpace(line)
	},
}

// leastRights is the user that the manual gives to a proxy whose clients read, write and flush.
const leastRights = "proxy on >pw ~* +get +set +select +flushall +flushdb +ping +info +command +cluster|slots +asking +multi +exec +client|capa"

// The slot table is read while node d has no slots. The flush then travels for two seconds, in which d takes its share.
func TestFlushMissesANodeThatTakesItsFirstSlots(t *testing.T) {
	for name, flush := range flushes {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(o *node.Options) {
				o.Users = []string{leastRights}
				o.JoinSteps = 1
			}, func(t *testing.T, s *site) {
				link := &heldFlushes{release: make(chan struct{})}
				upstream := Upstream{Username: "proxy", Password: "pw", Dialer: link.dialer(s.Net.Dialer("proxy"))}
				p := s.proxy("proxy", Options{MemcachedAddr: "127.0.0.1:11211", Timeout: 10 * time.Second, Upstream: upstream})
				s.storePages(p)

				go func() {
					<-time.After(time.Second)
					s.Add("d", "a")
					<-time.After(time.Second)
					close(link.release)
				}()
				if reply := flush(s, p); reply != "OK" {
					t.Fatalf("the flush has answered %q", reply)
				}

				s.settle()
				if len(p.sides[New].nodes()) != 4 {
					t.Fatal("node d has no slots")
				}
				if left := s.pagesLeft(p); left > 0 {
					t.Errorf("%d of %d pages have survived the flush", left, flushedPages)
				}
			})
		})
	}
}

// Node c owns no slot any more, but serves on until the new owners can ask it.
func TestFlushMissesANodeThatHasGivenUpItsLastSlots(t *testing.T) {
	withSite(t, func(o *node.Options) { o.JoinSteps = 1 }, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		s.storePages(p)

		s.Net.Block("a", "c", true)
		s.Net.Block("b", "c", true)
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			s.Stop("c")
		}()
		<-time.After(time.Second)

		s.dial(p.Addr()).want("FLUSHDB", "OK")
		if owners := p.sides[New].nodes(); len(owners) != 2 {
			t.Fatalf("the owners are %v, want a and b", owners)
		}

		<-time.After(6 * time.Second) // the flushed nodes hold their takeovers back for five
		s.Net.Block("a", "c", false)
		s.Net.Block("b", "c", false)
		<-stopped
		s.bury("c", "a", "b")
		s.settle()
		if left := s.pagesLeft(p); left > 0 {
			t.Errorf("%d of %d pages have survived the flush", left, flushedPages)
		}
	})
}

func TestSilentMemberWithoutSlotsFailsNoFlush(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		idle := s.Open("d", func(o *node.Options) { o.Weight = -1 }, "a:7001")
		check(t, idle.Node.Start(t.Context()))
		p := s.proxy("proxy", Options{})
		s.storePages(p)
		flushesAtIdle := func() string { return infoFields(s.Do("d", "INFO", "commandstats").Str)["cmdstat_flushall"] }

		s.dial(p.Addr()).want("FLUSHALL", "OK")
		if calls := flushesAtIdle(); !strings.HasPrefix(calls, "calls=1,") {
			t.Fatalf("the member without slots has %q, want one flush", calls)
		}

		s.storePages(p)
		s.Net.Pause("d", true)
		began := time.Now()
		s.dial(p.Addr()).want("FLUSHALL", "OK")
		if took := time.Since(began); took >= p.o.Timeout {
			t.Errorf("the flush took %v, as long as the timeout", took)
		}
		if left := s.pagesLeft(p); left > 0 {
			t.Errorf("%d pages have survived the flush", left)
		}

		s.Net.Pause("d", false)
		<-time.After(time.Second)
		if calls := flushesAtIdle(); !strings.HasPrefix(calls, "calls=1,") {
			t.Errorf("the member has %q: it has run a flush after the client's OK", calls)
		}

		s.Kill("d")
		s.dial(p.Addr()).want("FLUSHALL", "OK")
	})
}

func TestFlushFailsIfANewOwnerIsSilent(t *testing.T) {
	withSite(t, func(o *node.Options) { o.JoinSteps = 1 }, func(t *testing.T, s *site) {
		link := &heldFlushes{release: make(chan struct{})}
		p := s.proxy("proxy", Options{Timeout: 10 * time.Second, Upstream: Upstream{Dialer: link.dialer(s.Net.Dialer("proxy"))}})
		s.storePages(p)

		c := s.dial(p.Addr())
		c.send("FLUSHALL")
		<-time.After(time.Second)
		s.Add("d", "a")
		<-time.After(time.Second)
		s.Net.Block("proxy", "d", true)
		close(link.release)

		c.expect(1, "-RCUNAVAILABLE d:7001...")
	})
}

func TestForeignClusterIsAskedNothingAfterAFlush(t *testing.T) {
	t.Parallel()

	var flushed atomic.Int32
	cluster := startScripted(t, func(_ int, line string) string {
		if line == "FLUSHALL" {
			flushed.Add(1)
		}
		if line == "INFO peers" {
			t.Error("a foreign node was asked for its peers")
		}
		return ""
	})

	dial(t, startProxy(t, Options{}, cluster.addrs[0]).Addr()).want("FLUSHALL", "OK")
	if flushed.Load() != 2 {
		t.Errorf("%d nodes were flushed, want 2", flushed.Load())
	}
}

// heldFlushes is a network on which flushes travel until release is closed.
type heldFlushes struct{ release chan struct{} }

func (h *heldFlushes) dialer(dial respclient.Dialer) respclient.Dialer {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}

		return heldConn{c, h.release}, nil
	}
}

type heldConn struct {
	net.Conn
	release chan struct{}
}

func (c heldConn) Write(request []byte) (int, error) {
	if bytes.Contains(request, []byte("FLUSH")) {
		<-c.release
	}

	return c.Conn.Write(request)
}

// The flushes take five seconds, in which the nodes answer everything else.
func TestFlushOfALargeCacheRanIntoTheTimeout(t *testing.T) {
	for name, flush := range flushes {
		t.Run(name, func(t *testing.T) {
			withSite(t, nil, func(t *testing.T, s *site) {
				link := &heldFlushes{release: make(chan struct{})}
				p := s.proxy("proxy", Options{MemcachedAddr: "127.0.0.1:11211", Upstream: Upstream{Dialer: link.dialer(s.Net.Dialer("proxy"))}})
				s.storePages(p)

				other := s.dial(p.Addr())
				go func() {
					defer close(link.release)
					<-time.After(time.Second)
					other.want("DBSIZE; KEYS page:7; GET page:7", "300; [page:7]; old")
					<-time.After(4 * time.Second)
				}()

				if reply := flush(s, p); reply != "OK" || s.pagesLeft(p) > 0 {
					t.Errorf("the flush has answered %q", reply)
				}
			})
		})
	}
}
