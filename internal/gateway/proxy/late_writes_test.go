package proxy

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	sdk "github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// socket takes writes while its node is frozen and delivers them later, even if it has been closed.
type socket struct {
	net.Conn
	frozen *atomic.Bool

	mu     sync.Mutex
	unread []byte
}

func (s *socket) Write(b []byte) (int, error) {
	if !s.frozen.Load() {
		return s.Conn.Write(b)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.unread = append(s.unread, b...)

	return len(b), nil
}

func (s *socket) Close() error {
	if s.frozen.Load() {
		return s.SetReadDeadline(time.Now())
	}

	return s.Conn.Close()
}

func (s *socket) deliver() {
	s.mu.Lock()
	unread := s.unread
	s.mu.Unlock()

	_, _ = s.Conn.Write(unread) // the node may have closed the connection
}

func TestTimedOutWritesUndidLaterOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clocks := clustertest.NewClocks()
		sim := clustertest.NewSim(t)
		defer sim.Close()
		sim.Net.Buffered = true
		sim.Clock = clocks.Of
		a := sim.Add("a")
		b := sim.Add("b", "a")
		<-time.After(5 * time.Second)

		var frozen atomic.Bool
		sockets := make(chan *socket, 1000)
		dial := func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := sim.Net.Dialer("proxy")(ctx, addr)
			if err != nil || addr != a.Addr {
				return conn, err
			}

			s := &socket{Conn: conn, frozen: &frozen}
			sockets <- s

			return s, nil
		}

		o := Options{Addr: "127.0.0.1:6379", MemcachedAddr: "127.0.0.1:11211", Timeout: time.Second, Upstream: Upstream{Dialer: dial}}
		o.Server = server.Options{IO: server.IOStd, Unprotected: true}
		o.listen = func(addr string) net.Listener { return tcpListener{sim.Net.Listen("proxy", addr)} }
		f := &freezer{t: t, sim: sim, proxy: startProxy(t, o, b.Addr)}
		redis := f.dial()
		memcached, err := sim.Net.Dialer("client")(t.Context(), f.proxy.MemcachedAddr())
		check(t, err)
		defer memcached.Close()
		program, err := sdk.Open(t.Context(), sdk.Options{Seeds: []string{b.Addr}, Dialer: dial})
		check(t, err)
		defer program.Close()

		tag := "{" + f.keyOf("a") + "}"
		keys := []string{tag + "redis", tag + "memcached", tag + "sdk"}
		write := func(value string) {
			redis.send("SET " + keys[0] + " " + value)
			fmt.Fprintf(memcached, "set %s 0 0 %d\r\n%s\r\n", keys[1], len(value), value)
			_ = program.Set(t.Context(), keys[2], []byte(value), 0) // the values tell
			<-time.After(5 * time.Second)
		}
		want := func(value string) {
			for _, key := range keys {
				if v, _ := sim.Follow(2, "b", "GET", key); v.Text() != value {
					t.Errorf("%s is %q, want %q", key, v.Text(), value)
				}
			}
		}
		write("first")
		want("first")

		frozen.Store(true)
		write("late")
		sim.Net.Block("a", "b", true) // or b, which is idle, would ask a and find it running
		sim.Rumours.Bury(sim.ID("b"), sim.ID("a"))
		<-time.After(time.Second)
		for _, key := range keys {
			if reply := sim.Do("b", "SET", key, "newer"); reply.Text() != "OK" {
				t.Fatalf("the stand-in answers %q", reply.Text())
			}
		}

		clocks.Away("a", 20*time.Second)
		sim.Net.Block("a", "b", false)
		sim.Rumours.Tell(sim.ID("b"), sim.ID("a"))
		<-time.After(3 * time.Second)
		frozen.Store(false)
		for range len(sockets) {
			(<-sockets).deliver()
		}
		<-time.After(3 * time.Second)
		want("newer")
	})
}
