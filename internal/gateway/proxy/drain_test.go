package proxy

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// closedFor drains a proxy while an application connects for each request. It returns for how long that
// went well, and for how much longer the proxy ran.
func closedFor(s *site, p *Proxy, grace, pause time.Duration, requests int) (open, closed time.Duration) {
	began := time.Now()
	ended := make(chan time.Duration, 1)
	go func() { // ends with the drain
		p.Drain(grace)
		ended <- time.Since(began)
	}()

	for range requests {
		<-time.After(pause)
		c, err := s.Net.Dialer("client")(context.Background(), p.Addr())
		if err != nil {
			break
		}

		reply := make([]byte, 16)
		_, _ = c.Write([]byte("GET none\r\n"))
		if n, _ := c.Read(reply); string(reply[:n]) == "$-1\r\n" {
			open = time.Since(began)
		}
		c.Close()
	}
	return open, <-ended - open
}

func TestPortWasClosedWhileTheProxyDrained(t *testing.T) {
	if testing.Short() {
		t.Skip("slow with the race detector")
	}

	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		s.dial(p.Addr()).want("SET large "+strings.Repeat("v", 200_000), "OK")
		s.dial(p.Addr()).send(strings.Repeat("GET large;", 500)) // and never reads

		if open, closed := closedFor(s, p, 5*time.Second, 10*time.Millisecond, 1000); open < 4700*time.Millisecond || closed >= time.Second/2 {
			t.Errorf("the port was open for %v, and then closed for %v", open, closed)
		}
	})
}

func TestSidecarServesItsApplicationToTheEnd(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		for _, c := range []struct{ grace, pause time.Duration }{{5 * time.Second, time.Second / 2}, {30 * time.Second, 4 * time.Second}} {
			p := s.proxy("proxy", Options{})
			s.dial(p.Addr()).Close()

			open, after := closedFor(s, p, c.grace, c.pause, 4)
			if open < 4*c.pause || after > c.grace/4 {
				t.Errorf("%v: it served for %v, and stayed for another %v", c, open, after)
			}
		}
	})
}

func TestSuccessorIsSeenOnlyWhileItListens(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs SO_REUSEPORT")
	}
	transports(t, func(t *testing.T, o Options) {
		var err error
		o.Addr, err = proc.FreeAddr("127.0.0.1")
		check(t, err)
		upstream := startScripted(t, nil).addrs[0]
		old := startProxy(t, o, upstream)

		elsewhere, err := net.Listen("tcp", strings.Replace(o.Addr, "127.0.0.1", "127.0.0.2", 1))
		check(t, err)
		defer elsewhere.Close()
		alone := !old.srv.HasSuccessor()

		next := startProxy(t, o, upstream)
		succeeded := old.srv.HasSuccessor()
		next.Close()
		if !alone || !succeeded {
			t.Errorf("alone at first: %t; succeeded: %t", alone, succeeded)
		}
		eventually(t, "the successor to be gone", func() bool { return !old.srv.HasSuccessor() })
	})
}

func TestPortStayedClosedWhileTheFirstNodeWasSilent(t *testing.T) {
	t.Parallel()
	addr, err := proc.FreeAddr("127.0.0.1")
	check(t, err)

	early := make(chan net.Conn, 1)
	dialer := func(ctx context.Context, node string) (net.Conn, error) {
		if len(early) == 0 {
			c, err := net.Dial("tcp", addr)
			if err != nil {
				t.Error(err)
			}
			early <- c
		}
		return new(net.Dialer).DialContext(ctx, "tcp", node)
	}
	p := startProxy(t, Options{Addr: addr, Upstream: Upstream{Dialer: dialer}}, startScripted(t, nil).addrs[0])
	eventually(t, "the early client to be served", func() bool { return t.Failed() || p.metric("clients") == 1 })
}

// A command takes long from the pool's look to the proxy, so a close at any other moment than behind a reply would meet it.
func TestDrainCutCommandsOfPooledConnections(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})

		var pool sync.WaitGroup
		for range 10 {
			c := s.dial(p.Addr())
			pool.Go(func() { // ends with the connection
				for !c.isClosed() {
					<-time.After(40 * time.Millisecond)
					if _, err := c.Ask(patience, "INCR", "n"); err != nil {
						t.Error(err)
						return
					}
					<-time.After(5 * time.Millisecond)
				}
			})
		}

		<-time.After(time.Second)
		p.Drain(time.Second)
		pool.Wait()
	})
}

func TestWritesFailedThatMetAStoppingNode(t *testing.T) {
	transports(t, func(t *testing.T, o Options) {
		// The node's port outlasts its server, as in a restart in place.
		n := addNode(t)
		var serving atomic.Pointer[server.Server]
		restart := func() {
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			check(t, err)
			next, err := server.New(server.Options{Listener: ln, Handler: n.Node, IO: o.Server.IO, Loops: 1, Logger: quiet})
			check(t, err)
			check(t, next.Start())
			t.Cleanup(func() { next.Close() })

			if old := serving.Swap(next); old != nil {
				check(t, old.Drain(t.Context()))
			}
		}
		restart()
		o.Upstream.Dialer = func(ctx context.Context, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", serving.Load().Addr().String())
		}
		c := dial(t, startProxy(t, o, n.Addr).Addr())
		c.want("SET n 0", "OK")

		const rounds, each = 3, 3000
		for round := range rounds {
			c.send(strings.Repeat("INCR n;", each))
			c.read(100)
			restart()
			c.expect(each-100, fmt.Sprint("...; ", (round+1)*each))
		}
	})
}

// The application knows two addresses, and repeats nothing. Each request connects, reads, works for a while, and writes.
func TestStoppingProxyCutRequestsThatAnotherWouldHaveServed(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		stopping := s.proxy("stopping", Options{ClosePortFirst: true})
		addrs := []string{stopping.Addr(), s.proxy("other", Options{}).Addr()}

		var workers sync.WaitGroup
		end := time.Now().Add(8 * time.Second)
		for i := range 10 {
			workers.Go(func() {
				<-time.After(time.Duration(i) * 10 * time.Millisecond)

				for time.Now().Before(end) {
					if err := s.serveRequest(addrs); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}

		<-time.After(time.Second)
		stopping.Drain(5 * time.Second)
		workers.Wait()
	})
}

func (s *site) serveRequest(addrs []string) (err error) {
	var x *respclient.Exclusive
	for _, addr := range addrs {
		if x, err = respclient.DialExclusive(s.t.Context(), addr, respclient.Options{Proto: 2, Dialer: s.Net.Dialer("client")}); err == nil {
			break
		}
	}
	if err != nil {
		return err
	}
	defer x.Close()

	if _, err = x.Ask(patience, "GET", "session"); err == nil {
		<-time.After(100 * time.Millisecond)
		_, err = x.Ask(patience, "SET", "session", "v")
	}

	return err
}

func TestIdleProxyWaitedForAFifthOfItsDrainTimeout(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		c := s.dial(p.Addr())
		c.do("GET k")
		c.Close()
		<-time.After(10 * time.Second)

		began := time.Now()
		p.Drain(30 * time.Second)
		if took := time.Since(began); took > time.Second/2 {
			t.Errorf("the stop took %v", took)
		}
	})
}
