package clustertest

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// laggingConn writes late, as a process does that waits for a processor.
type laggingConn struct{ net.Conn }

func (c laggingConn) Write(b []byte) (int, error) {
	<-time.After(5 * time.Millisecond)
	return c.Conn.Write(b)
}

// A read whose key is still at the previous owner holds up no other read of its link.
func TestSlowPreviousOwnerDelayedAllRequests(t *testing.T) {
	const keys, reads = 20_000, 10_000
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = withoutReplicas // or the keys would be at b before their slots
		s.Add("a")
		r, err := respclient.NewRouter(respclient.RouterOptions{Conn: respclient.Options{Dialer: s.Net.Dialer("client")},
			Seeds: []string{"a:7001"}, Timeout: 5 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		for i := range keys {
			call(t, r, "SET", fmt.Sprint("key:", i), "v")
		}
		s.Change = func(o *node.Options) {
			withoutReplicas(o)
			o.Dialer = func(ctx context.Context, addr string) (net.Conn, error) {
				c, err := s.Net.Dialer("b")(ctx, addr)
				if err != nil {
					return nil, err
				}
				return laggingConn{c}, nil
			}
		}
		s.Add("b", "a")
		took := make([]time.Duration, reads)
		var failed atomic.Int64
		var wg sync.WaitGroup
		for i := range reads {
			wg.Go(func() {
				began := time.Now()
				if v, err := r.Do(t.Context(), []byte("GET"), fmt.Append(nil, "key:", i*7919%keys)); err != nil || v.Text() != "v" {
					failed.Add(1)
				}
				took[i] = time.Since(began)
			})
			<-time.After(80 * time.Microsecond)
		}
		wg.Wait()
		slices.Sort(took)
		pulled := s.Get("b").Node.Transfer().Figures().Pulled
		t.Logf("p75 %v, p99 %v, %d keys pulled, %d reads failed", took[reads*3/4], took[reads*99/100], pulled, failed.Load())
		if took[reads*99/100] > 25*time.Millisecond || pulled < 100 || failed.Load() > 0 {
			t.Error("want a p99 of at most 25 ms, 100 keys pulled and no failure")
		}
	})
}

// The import is paused: each moved key has to come because it is read.
func TestReadsInAJoinDoNotMiss(t *testing.T) {
	const keys = 200
	simulate(t, func(t *testing.T, s *Sim) {
		s.Net.Distance("a", "b", 2*time.Millisecond)
		giver := s.Add("a")
		for i := range keys {
			s.Do("a", "SET", fmt.Sprint("key:", i), "v")
		}

		taker := s.Open("b", func(o *node.Options) { o.JoinSteps = 1 }, giver.Addr)
		taker.Node.Transfer().SetPaused(true)
		if err := taker.Node.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)

		var moved, missed int
		for i := range keys {
			reply, path := s.Follow(1, "a", "GET", fmt.Sprint("key:", i))
			moved += len(path) - 1
			if reply.Text() != "v" {
				missed++
			}
		}
		if moved < keys/3 || missed > 0 {
			t.Errorf("%d of %d keys moved, and %d missed", moved, keys, missed)
		}
	})
}
