package protect_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const toldGrace = collapse + " grace=10m when=outage"

func (c cluster) declare(at, words string) []controlapi.Outage {
	c.t.Helper()

	var reply controlapi.Outages
	if err := controlapi.Read(c.Do(at, strings.Fields("RING OUTAGE "+words)...), &reply); err != nil {
		c.t.Fatal(err)
	}

	return reply.Outages
}

// stopDatabase lets the stock expire, and declares an outage. No probe follows for two seconds.
func (c cluster) stopDatabase(r conn) {
	pass(1100 * ms)
	c.declare("a", "FOR 1m")
	r.do("GET page:901; GET page:902; GET page:903")
	pass(600 * ms)
	r.want("GET page:902", "old")
}

func TestValuesCameBackAfterADeleteThatLookedFirst(t *testing.T) {
	looks := []string{"EXISTS none K", "KEYS K*", "SCAN 0 MATCH K*", "SCAN 0 MATCH K TYPE string", "MULTI; EXISTS K; EXEC", "DEL K",
		"EVAL redis.call('keys',ARGV[1]) 0 K", "EVAL redis.call('scan',0,'match',ARGV[1]) 0 K", "SCAN 0 COUNT 1"}

	simulateWith(t, single, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		r.stock(strings.Fields("page:0 page:1 page:2 page:3 page:4 page:5 page:6 page:7 page:8")...)
		c.stopDatabase(r)
		r.do("SCAN 0 TYPE hash; KEYS other:*; SELECT 1; KEYS *; EXISTS page:0; SELECT 0")

		for i, look := range looks {
			key := fmt.Sprint(" page:", i)
			r.want("GET"+key, "old")
			r.do(strings.ReplaceAll(look, " K", key))
			equal(t, look+": "+r.do("GET"+key), look+": nil")
		}
	})
}

func TestKeysOfAHighClassGetNoGrace(t *testing.T) {
	classes := func(o *node.Options) {
		o.KeyClasses = []string{"mine high page:high:*"}
	}

	simulateWith(t, classes, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		r.stock("page:high:1", "page:low:1")
		c.stopDatabase(r)

		r.want("GET page:high:1; GET page:low:1", "nil; old")
		equal(t, c.tryGrace().Ungraced, "[page:high:<id>]")
	})
}

func (c cluster) tryGrace() (trial controlapi.ProtectTrial) {
	equal(c.t, controlapi.Read(c.Do("a", "RING", "PROTECTION", "TRY", c.report().Rules[0].Rule), &trial), "<nil>")
	return trial
}

func TestToldGraceKeepsWhatAnyCommandHasStored(t *testing.T) {
	stores := [][2]string{
		{"SET K v PX 900", "v"},
		{"GET K; SET K v NX PX 900; SET K second NX PX 900", "v"},
		{"MULTI; SET K v PX 900; EXEC", "v"},
		{"MSET K v; PEXPIRE K 900", "v"},
		{"SET K first PX 800; SET K v PX 900", "v"},
		{"SET K v PX 800; GETEX K PX 900; APPEND K w", "vw"},
		{"EVAL redis.call('setex',KEYS[1],1,'v') 1 K", "v"},
		{"SET K 17 PX 900", "nil"},
		{"INCR K; PEXPIRE K 900", "nil"},
		{"HSET K f v; PEXPIRE K 900", "nil"},
		{"SET K v EX 100; PEXPIRE K 1", "nil"},
		{"SET K v EX 100; GETEX K PX 1", "nil"},
		{"GET K; DEL K; SET K stale PX 800; SET K v NX PX 900; PEXPIRE K 900", "nil"},
	}

	simulate(t, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		for i, store := range stores {
			r.do(strings.ReplaceAll(store[0], " K", fmt.Sprint(" page:", i)))
		}

		r.stock()
		c.stopDatabase(r)
		for i, store := range stores {
			equal(t, store[0]+": "+r.do(fmt.Sprint("GET page:", i)), store[0]+": "+store[1])
		}
	})
}

func TestRuleTryPromisedValuesThatWereNotServed(t *testing.T) {
	stores := map[string]string{"plain": "SET K v EX 1", "added": "SET K v NX EX 1", "many": "MULTI; SET K v EX 1; EXEC",
		"number": "SET K 1 EX 1", "session": "SET K v EX 1", "hash": "HSET K f v; EXPIRE K 1"}

	simulateWith(t, single, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		for name, store := range stores {
			r.do("GET page:" + name + ":1")
			pass(10 * ms)
			r.do(strings.ReplaceAll(store, " K", " page:"+name+":1"))
		}

		r.stock()
		promised := fmt.Sprint(c.tryGrace().Graced)
		c.stopDatabase(r)

		for name := range stores {
			if got := r.do("GET page:" + name + ":1"); (got != "nil") != strings.Contains(promised, name) {
				t.Errorf("%s gets %s, and the promise was %s", name, got, promised)
			}
		}
	})
}

func TestExpiredValuesAreServedOnlyWhileDeclared(t *testing.T) {
	simulate(t, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		r.stock("page:1")
		for range 3 {
			pass(1100 * ms)
			r.want("GET page:901; GET page:902; GET page:903", "nil; nil; nil")
		}

		equal(t, c.declare("a", "FOR 2 KEYS page:9*")[0].Rules, "[page:*]")
		r.want("GET page:901; GET page:901; GET page:1", "nil; old; nil")

		pass(1999 * ms)
		r.want("GET page:902", "old")
		pass(ms)
		r.want("GET page:902", "nil")
		equal(t, len(c.report().Outages)+len(c.Get("a").Node.InGrace()), "0")

		c.declare("a", "FOR 1h KEYS page:*")
		equal(t, len(c.declare("a", "END KEYS page:9*")), "1")
		r.want("GET page:901; GET page:903", "nil; old")
		equal(t, c.declare("a", "END"), "[]")
		r.want("GET page:903", "nil")
	})
}

func TestAnOutageIsExtendedAndReachesAJoiner(t *testing.T) {
	simulate(t, toldGrace, func(t *testing.T, c cluster) {
		want := c.declare("a", "FOR 30s")[0]
		pass(time.Second)
		c.declare("a", "FOR 10m BY ann")
		want.User = "ann via default"
		want.UntilMS = want.SinceMS + 601_000

		c.Add("b", "a")
		c.Settled(0, 1, 2, 3)
		equal(t, c.declare("b", "FOR 30s")[0], fmt.Sprintf("%+v", want))
		equal(t, strings.Contains(c.Do("b", "INFO", "protect").Text(), fmt.Sprint("outage_until:", want.UntilMS/1000)), "true")

		c.declare("b", "END")
		equal(t, c.report().Outages, "[]")
	})
}

func TestOrdersOfAnOutageAreChecked(t *testing.T) {
	users := func(o *node.Options) {
		o.Users = []string{"app on >app ~* +@all -@admin", "check on >check ~page:* +@connection +ring|outage"}
	}

	simulateWith(t, users, toldGrace, func(t *testing.T, c cluster) {
		refuses := func(r conn, words, why string) {
			if got := r.do("RING OUTAGE " + words); !strings.Contains(got, why) {
				t.Errorf("%s: %s", words, got)
			}
		}

		check := c.dialAs("a", "check")
		refuses(c.dialAs("a", "app"), "FOR 1s", "NOPERM")
		refuses(check, "FOR 1s", "no permissions")
		refuses(check, "END", "no permissions")
		for _, span := range []string{"0", "-1s", "25h", "soon", "99999999999999999999"} {
			refuses(check, "FOR "+span, "from 1s to 24h")
		}
		for _, words := range []string{"FOR", "END page:*", "END KEYS a KEYS b", "FOR 1s AT noon"} {
			refuses(check, words, "syntax error")
		}

		check.do("RING OUTAGE FOR 1s KEYS page:*")
		equal(t, c.report().Outages[0].User, "check")

		for i := range 127 {
			c.declare("a", fmt.Sprint("FOR 1s KEYS k", i))
		}
		refuses(check, "FOR 1s KEYS page:1", "the limit")
		pass(2 * time.Second)
		equal(t, len(c.declare("a", "FOR 1s KEYS k1")), "1")
	})
}

func TestQuickStoresEndedGraceInAnOutage(t *testing.T) {
	simulate(t, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		rnd := rand.New(rand.NewPCG(1, 2))
		for id := range 100 {
			r.do(fmt.Sprint("SET page:", id, " old PX 1"))
		}

		// play reads 20 pages a second. Beside each, a value that needs no database is reloaded.
		play := func(seconds int, up bool) map[string]int {
			got := map[string]int{}
			for i := range 20 * seconds {
				if i%100 == 0 {
					c.declare("a", "FOR 30s")
				}

				pass(50 * ms)
				r.do("GET page:throttle; SET page:throttle v PX 10")
				key := fmt.Sprint("page:", rnd.IntN(100))
				value := r.do("GET " + key)
				got[value]++
				if value == "nil" && up {
					r.do("SET " + key + " new EX 100")
				}
			}
			return got
		}

		if got := play(60, false); got["nil"] < 10 || got["nil"] > 24 {
			t.Errorf("in the outage: %v", got)
		}

		play(35, true)
		equal(t, play(5, true)["old"], "0")
	})
}

func TestRemovedRowsHeldUpTheRefillInAnOutage(t *testing.T) {
	simulate(t, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		for id := range 100 {
			r.do(fmt.Sprint("SET page:", id, " old PX 1"))
		}
		c.declare("a", "FOR 30s")

		refilled := 0
		for id := range 100 {
			pass(100 * ms)
			if r.do(fmt.Sprint("GET page:", id)) == "nil" && id%5 != 4 {
				r.do(fmt.Sprint("SET page:", id, " new EX 100"))
				refilled++
			}
		}
		equal(t, refilled, "80")
	})
}

func TestReadersStampededAtTheEndOfAnOutage(t *testing.T) {
	simulate(t, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		r.stock()
		pass(1100 * ms)

		// Until the check notices, failed loads make the rows look missing, and waits useless.
		for range 3 {
			r.do("GET page:901; GET page:901; GET page:902; GET page:902; GET page:903; GET page:903")
		}

		c.declare("a", "FOR 5s")
		pass(5 * time.Second)
		loads, _ := c.crowd(20, "page:902", 100*ms, 0)
		equal(t, loads, "1")
	})
}

func TestRejectedValuesLiftedCollapse(t *testing.T) {
	simulateWith(t, single, toldGrace, func(t *testing.T, c cluster) {
		c.order("SET", c.report().Rules[0].Rule+" slow=2s")
		r := c.dial()
		for i := range 30 {
			r.do(fmt.Sprint("GET page:s:", i, "; SET page:s:", i, " old EX 1"))
		}

		r.stock("page:1")
		c.stopDatabase(r)

		// These readers find an expiry inside the value, and ask a slow database.
		queries := func(key string) int64 {
			var count atomic.Int64
			var wg sync.WaitGroup
			for range 12 {
				reader := c.dial()
				wg.Go(func() { // ends after one request
					if reader.do("GET "+key) != "new" {
						count.Add(1)
						pass(600 * ms)
						reader.do("SET " + key + " new EX 100")
					}
				})
			}

			wg.Wait()
			return count.Load()
		}

		// A reader whose query fails before the first crowd must not undo what that teaches.
		r.do("GET page:s:4")
		pass(ms)
		queries("page:s:1")
		pass(2500 * ms)
		equal(t, queries("page:s:2"), "2")
		equal(t, c.report().Rules[0].Grace.Rejected, "true")

		// Other keys cost no wait, and neither do these once a reader has been content.
		r.do("GET page:901; GET page:902; GET page:903") // these take the probes
		r.want("GET page:1; GET page:1; GET page:s:3", "old; old; old")
		pass(3100 * ms)
		equal(t, c.report().Rules[0].Grace.Rejected, "false")
	})
}
