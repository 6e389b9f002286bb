package proxy

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

const largeValue = 1 << 20

func withLargeValues(o *node.Options) {
	o.MaxValue = 4 << 20
	o.MaxMemory = 256 << 20
}

// largeProxy lets large values pass.
func (s *site) largeProxy(o Options) *Proxy {
	o.Server.MaxValue = 4 << 20

	return s.proxy("proxy", o)
}

// storeLarge goes past the proxy, which then knows nothing of the value.
func (s *site) storeLarge(p *Proxy, key string, size int) {
	s.dial(ownerOf(p, key)+":7001").want(fmt.Sprintf("SETRANGE %s %d x", key, size-1), fmt.Sprint(size))
}

// The link carries ten large values a second, and sixteen workers ask for far more.
func TestLargeValueFailedTheOtherClientsOfTheProxy(t *testing.T) {
	if testing.Short() {
		t.Skip("slow with the race detector")
	}

	for _, read := range []string{"GET {a}page", "MGET {a}page other"} {
		withSite(t, withLargeValues, func(t *testing.T, s *site) {
			p := s.largeProxy(Options{})
			s.storeLarge(p, "{a}page", largeValue)
			c := s.dial(p.Addr())
			c.do("SET {a}session v;" + read)
			s.Net.Rate(10 * largeValue)

			var workers sync.WaitGroup
			var delivered atomic.Int64
			before := s.Net.Carried()
			end := time.Now().Add(5 * time.Second)
			for range 16 {
				worker := s.dial(p.Addr())
				workers.Go(func() {
					for ; time.Now().Before(end); <-time.After(10 * time.Millisecond) {
						worker.send(read)
						if len(worker.raw()) > largeValue {
							delivered.Add(1)
						}
					}
				})
			}

			for ; time.Now().Before(end); <-time.After(50 * time.Millisecond) {
				began := time.Now()
				c.want("GET {a}session", "v")
				if took := time.Since(began); took > 20*time.Millisecond {
					t.Fatalf("%s: a small read took %v", read, took)
				}
			}
			workers.Wait()

			if delivered.Load() < 35 {
				t.Errorf("%s: only %d of 50 values were delivered; %d MiB were carried", read, delivered.Load(), (s.Net.Carried()-before)>>20)
			}
		})
	}
}

func TestLargeReadKeepsItsPlaceAmongTheWritesOfItsClient(t *testing.T) {
	withSite(t, withLargeValues, func(t *testing.T, s *site) {
		p := s.largeProxy(Options{})
		c := s.dial(p.Addr())
		s.storeLarge(p, "page", largeValue)
		c.do("GET page; GET page")
		s.Net.Rate(10 * largeValue)

		n := c.send("SET {page}filler " + strings.Repeat("v", largeValue) + "; SETRANGE page 0 1; GET page; STRLEN page; SETRANGE page 0 2; GET page; DEL page; GET page")
		var firsts []string
		for range n {
			reply := show(decode(c.raw()))
			firsts = append(firsts, strings.TrimRight(reply[:min(len(reply), 8)], "\x00"))
		}

		if got := strings.Join(firsts, " "); got != "OK 1048576 1 1048576 1048576 2 1 nil" {
			t.Error(got)
		}
	})
}

func TestKeyThatHasBecomeSmallLeavesTheConnectionOfLargeReads(t *testing.T) {
	withSite(t, withLargeValues, func(t *testing.T, s *site) {
		p := s.largeProxy(Options{})
		c := s.dial(p.Addr())
		isLarge := func(line string) bool {
			var args [][]byte
			for word := range strings.FieldsSeq(line) {
				args = append(args, []byte(word))
			}
			return p.large.expected(&Command{Spec: command.Lookup(args[0]), Args: args}) > 0
		}

		c.do("SET page " + strings.Repeat("v", largeValue))
		if !isLarge("GET page") || !isLarge("MGET a page") || isLarge("STRLEN page") || isLarge("GETDEL page") {
			t.Error("a stored value is not known, or not only to the reads that return it")
		}

		c.want("SET page small; MGET page {page}other", "OK; [small nil]")
		if isLarge("GET page") {
			t.Error("it still counts as large")
		}
	})
}

// Each read has its own deadline only if it is not sent before those ahead of it have left the link.
func TestPipelineOfPagesFailsNobodyOnANarrowLink(t *testing.T) {
	if testing.Short() {
		t.Skip("slow with the race detector")
	}

	const pages = 150
	const size = 200_000 // just below a large reply

	withSite(t, withLargeValues, func(t *testing.T, s *site) {
		p := s.largeProxy(Options{})
		s.dial(ownerOf(p, "{a}") + ":7001").do(numbered(fmt.Sprintf("SETRANGE {a}%%d %d x;", size-1), pages))

		worker := s.dial(p.Addr())
		other := s.dial(p.Addr())
		worker.want("SET {a}session v; GET {a}session", "OK; v")
		<-time.After(time.Second)
		s.Net.Rate(10_000_000)

		var visits sync.WaitGroup
		defer visits.Wait()
		visits.Go(func() {
			for range 20 {
				<-time.After(50 * time.Millisecond)
				other.want("GET {a}session", "v")
			}
		})

		worker.send(numbered("GET {a}%d;", pages))
		for i := range pages {
			if page := decode(worker.raw()); len(page.Str) != size {
				t.Fatalf("page %d is %.80q, want %d bytes", i, page.Str, size)
			}
		}
	})
}

// Its replies would fill buffer-limit twice.
func TestPipelineOfLargeReadsLeavesOtherClientsTheirMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("moves many megabytes")
	}

	const reads, size = 200, 200_000
	ring := startRing(t, 1)[0].Addr
	dial(t, ring).do(numbered(fmt.Sprintf("SETRANGE k%%[1]d %d x; SETRANGE k%%[1]d 0 %%[1]d.;", size-1), reads))

	transports(t, func(t *testing.T, o Options) {
		o.Server.BufferLimit = 20 << 20
		p := startProxy(t, o, ring)
		c := dial(t, p.Addr())
		gone := dial(t, p.Addr())
		other := dial(t, p.Addr())
		c.want("STRLEN k0", fmt.Sprint(size))
		gone.want("STRLEN k0", fmt.Sprint(size))
		<-time.After(200 * time.Millisecond) // so that their next pipelines begin as cold ones

		own := fmt.Sprint("own", p.Addr())
		c.send(numbered("GET k%d;", reads) + "SET " + own + " last")
		eventually(t, "the pipeline to pause", func() bool { return p.metric("paused_clients") > 0 })
		other.want("GET k7; EXISTS "+own, "7...x; 0")

		for i := range reads {
			if value := decode(c.raw()); len(value.Str) != size || !strings.HasPrefix(value.Text(), fmt.Sprint(i, ".")) {
				t.Fatalf("reply %d is %.80q", i, value.Str)
			}
		}
		c.expect(1, "OK")

		gone.send(numbered("GET k%d;", reads))
		eventually(t, "the pipeline to pause", func() bool { return p.metric("paused_clients") > 0 })
		gone.Close()
		eventually(t, "the memory", func() bool { return p.metric("buffer_bytes") == 0 && p.metric("in_flight") == 0 })

		if refusals := p.metric("buffer_refusals_total"); refusals > 0 {
			t.Errorf("%v replies were refused", refusals)
		}
	})
}
