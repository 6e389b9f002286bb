package protect_test

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// sharedConn is one connection for all callers, as ioredis has. Each reads its reply after the one before.
type sharedConn struct {
	conn conn
	last chan chan struct{} // holds what the latest caller closes when it has its reply
}

func (c cluster) share() sharedConn {
	s := sharedConn{c.dial(), make(chan chan struct{}, 1)}
	nobody := make(chan struct{})
	close(nobody)
	s.last <- nobody

	return s
}

func (s sharedConn) do(command string) string {
	answered := make(chan struct{})
	defer close(answered)

	before := <-s.last
	s.conn.write(command)
	s.last <- answered

	<-before
	return s.conn.read(1)
}

// visit reads a key every 20 ms for a second, between reads of another, and calls load after each miss.
// It returns the loads and the longest wait for a reply.
func (s sharedConn) visit(key string, load func()) (loads int64, longest time.Duration) {
	var misses atomic.Int64
	var visitors sync.WaitGroup
	waits := make([]time.Duration, 50)

	for i := range waits {
		visitors.Go(func() {
			began := time.Now()
			value := s.do("GET " + key)
			waits[i] = time.Since(began)

			if value == "nil" {
				misses.Add(1)
				load()
			}
		})
		pass(5 * ms)

		visitors.Go(func() { s.do("GET unrelated") })
		pass(15 * ms)
	}

	visitors.Wait()
	return misses.Load(), slices.Max(waits)
}

// loader stores a key after a query of 150 ms.
func (s sharedConn) loader(key string) func() {
	return func() {
		pass(150 * ms)
		s.do("SET " + key + " v PX 2000")
	}
}

func TestSharedConnectionWaitsForValuesButNotForNothing(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		c.Net.Buffered = true
		shared := c.share()

		expiries := func() {
			for range 5 {
				equal(t, fmt.Sprint(shared.visit("page:home", shared.loader("page:home"))), "1 130ms")
				pass(1500 * ms)
			}
		}

		expiries()
		equal(t, c.report().Rules[0].Paused, "")

		for row := range 6 {
			_, longest := shared.visit(fmt.Sprint("page:missing", row), func() {})
			if row >= 3 && longest > 0 {
				t.Errorf("missing row %d still held the connection up for %v", row, longest)
			}
		}

		// Waits for nothing have not cost a real row its protection.
		expiries()
	})
}

func TestRuleBoundsTheDelayOfASharedConnection(t *testing.T) {
	for rule, allowed := range map[string]time.Duration{
		"page:* collapse=500ms yield=on": 80 * ms,
		"page:* collapse=500ms early=on": 0,
	} {
		simulate(t, rule, func(t *testing.T, c cluster) {
			c.Net.Buffered = true
			shared := c.share()
			load := shared.loader("page:home")
			shared.visit("page:home", load)

			for range 6 {
				if _, longest := shared.visit("page:home", load); longest > allowed {
					t.Errorf("%s: a reply took %v", rule, longest)
				}
			}
		})
	}
}
