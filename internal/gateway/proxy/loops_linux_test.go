package proxy

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/transport/server"
)

// loopsInUse counts those that have ever sent a request upstream.
func (p *Proxy) loopsInUse() (n int) {
	for _, l := range p.loops {
		l.Lock()
		if p.own.routes[l.index][New][0].pipe != nil {
			n++
		}
		l.Unlock()
	}

	return n
}

func startPooled(t *testing.T, clock func() time.Time) *Proxy {
	return startProxy(t, Options{Timeout: 10 * patience, Server: server.Options{Loops: 3, HoldProcessor: true, Now: clock}}, addNode(t).Addr)
}

// The clients pipeline without a pause, so they have replies outstanding whenever the proxy looks.
func TestBusyClientsFollowTheLoopsInOrder(t *testing.T) {
	const depth = 200

	// By this clock a loop is busy that gets a few per cent of a processor, as on a crowded machine.
	began := time.Now()
	p := startPooled(t, func() time.Time { return began.Add(time.Since(began) / 30) })

	var clients sync.WaitGroup
	var stop atomic.Bool
	for i := range 6 {
		c := dial(t, p.Addr())
		pipeline := strings.Repeat(fmt.Sprintf("INCR n%d;", i), depth)

		clients.Go(func() {
			c.send(pipeline)
			for sum := depth; !stop.Load(); sum += depth {
				c.send(pipeline)
				if replies := strings.Split(c.read(depth), "; "); replies[0] != fmt.Sprint(sum-depth+1) || replies[depth-1] != fmt.Sprint(sum) {
					t.Errorf("replies %s to %s, want the last to be %d", replies[0], replies[depth-1], sum)
					return
				}
			}
		})
	}

	eventually(t, "all loops to work", func() bool { return t.Failed() || p.loopsInUse() == len(p.loops) })
	stop.Store(true)
	clients.Wait()
}

// They could not follow later, so they do not gather.
func TestTrackingClientsAreSpreadOverTheLoopsOfACalmProxy(t *testing.T) {
	began := time.Now()
	p := startPooled(t, func() time.Time { return began }) // it never gets to look at its load
	writer := dial(t, p.Addr())

	var readers []*conn
	for range 6 {
		c := dial(t, p.Addr())
		c.want("HELLO 3; CLIENT TRACKING ON; GET k", "...; OK; nil")
		readers = append(readers, c)
	}

	for _, l := range p.loops {
		l.Lock()
		if len(l.trackers) != 2 {
			t.Errorf("loop %d has %d of them", l.index, len(l.trackers))
		}
		l.Unlock()
	}

	writer.want("SET k v", "OK")
	for _, c := range readers {
		c.expect(1, "[invalidate [k]]")
		c.want("GET k", "v")
	}
}

func TestCalmProxyWokeALoopForEachClient(t *testing.T) {
	began := time.Now()
	p := startPooled(t, func() time.Time { return began })

	for range 6 {
		dial(t, p.Addr()).want("GET k", "nil")
	}
	if used := p.loopsInUse(); used != 1 {
		t.Errorf("%d loops have worked", used)
	}
}
