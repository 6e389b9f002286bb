package protect_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// apart sends the same commands on so many new connections, one after the other.
func (c cluster) apart(n int, commands string) string {
	var replies []string
	for range n {
		r := c.dial()
		replies = append(replies, r.do(commands))
		r.Close()
	}
	return strings.Join(replies, "; ")
}

// slowLoad reads a key every 20 ms while its query takes 3 s.
func (c cluster) slowLoad(key string) (loads int64) {
	var count atomic.Int64
	var wg sync.WaitGroup
	for range 149 {
		r := c.dial()
		wg.Go(func() {
			defer r.Close()
			if r.do("GET "+key) == "nil" {
				count.Add(1)
				pass(3 * time.Second)
				r.do("SET " + key + " v PX 4000")
			}
		})
		pass(20 * ms)
	}
	wg.Wait()
	pass(5 * time.Second)
	return count.Load()
}

func TestCollapseEndedWhenTheDatabaseWasSlow(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		equal(t, c.slowLoad("page:1"), "149")
		row := c.report().Prefixes[0]
		equal(t, fmt.Sprint(row.Advice, " ", row.TimeoutMS), collapse+" slow=5s 6000")

		c.order("SET", row.Advice)
		equal(t, c.slowLoad("page:1"), "7")
		equal(t, c.slowLoad("page:2"), "7") // it never had a value, but the last loads were slow

		pass(time.Minute)
		r := c.dial()
		r.write(times("GET page:none", 5))
		r.expect(times("nil", 5), 500*ms)
	})
}

func TestEarlyGaveNullJustAfterTheKeyWasSeen(t *testing.T) {
	simulate(t, "page:* early=on", func(t *testing.T, c cluster) {
		r := c.dial()
		for i, check := range []string{"EXISTS", "STRLEN", "GET"} {
			for _, pause := range []time.Duration{ms / 2, 7 * ms, 40 * ms} {
				key := fmt.Sprint(" page:", i, "-", pause)
				r.want("SET"+key+" v PX 500", "OK")
				for range 450 * ms / pause {
					if r.do(check+key) != "nil" {
						r.want("GET"+key, "v")
					}
					pass(pause)
				}
				if check != "GET" {
					equal(t, c.apart(2, "GET"+key), "nil; v") // another reader still refills it
				}
			}
		}
		equal(t, c.counts().Early, "9")
	})
}

func TestEarlyResetCounters(t *testing.T) {
	simulate(t, "* early=on", func(t *testing.T, c cluster) {
		r := c.dial()
		r.do("GET hits; GET hits; SET hits 0 PX 1000; INCR hits; SET timer 1 PX 1000; SET job me NX PX 1000; HINCRBY h f 1; PEXPIRE h 1000")
		r.do("GET total; GET total; SET total 7 PX 1000")
		pass(950 * ms)
		equal(t, c.apart(5, "GET hits; GET timer; GET job; HGET h f"), times("1; 1; me; 1", 5))
		equal(t, c.apart(5, "GET total"), "7; 7; 7; nil; 7") // a number that is loaded
	})
}

func TestMissingRowsStalledASharedConnection(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		shared := c.dial()
		shared.want("SET page:hot v PX 1", "OK")
		for i, took := range []time.Duration{500 * ms, 500 * ms, 0, 0, 0} {
			shared.write(strings.Repeat(fmt.Sprint("GET page:", i, ";"), 3) + "PING")
			shared.expect("nil; nil; nil; PONG", took)
			pass(time.Second)

			// A row that exists is still loaded once.
			shared.want("GET page:hot; GET page:hot; SET page:hot v PX 100", "nil; v; OK")
		}
	})
}

func TestALoaderStoodBehindTheWaitsForAnotherKey(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		shared := c.dial()
		shared.send(times("GET page:slow", 5))
		pass(200 * ms)
		shared.write(times("GET page:1", 3))
		shared.expect(times("nil", 6), 50*ms)
		shared.want("SET page:1 v", "v; v; OK")
	})
}
