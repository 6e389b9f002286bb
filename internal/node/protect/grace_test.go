package protect_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// stock loads keys that live for a second, and those that stopDatabase reads.
func (c conn) stock(keys ...string) {
	for _, key := range append(keys, "page:901", "page:902", "page:903") {
		c.want("GET "+key+"; SET "+key+" old PX 1000", "nil; OK")
	}
}

func single(o *node.Options) {
	o.Single = true
	o.Standalone = true
}

func TestGraceIsOnlyForPlainReads(t *testing.T) {
	simulateWith(t, single, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		r.stock("page:1", "page:2", "page:4")
		c.stopDatabase(r)

		r.want("EXISTS page:902; TTL page:1; TYPE page:2; STRLEN page:4; DBSIZE; KEYS page:9*", "0; -2; none; 0; 0; []")
		r.want("MULTI; GET page:1; EXEC; EVAL return(redis.call('get',KEYS[1])) 1 page:4", "OK; QUEUED; [nil]; nil")
		r.want("SET live v; MGET none page:1 live page:2 page:3 live; GET page:1", "OK; [nil old v old nil v]; old")
		c.dial().want("CLIENT CAPA norules; GET page:1", "OK; nil")
		c.dial().want("CLIENT CAPA poll; GET page:1", "OK; old")
		c.dial().want("SELECT 1; GET page:1", "OK; nil")

		tracking := c.dial()
		tracking.do("HELLO 3")
		tracking.want("MGET page:2; CLIENT TRACKING ON; GET page:2", "[old]; OK; nil")

		state := c.report().Rules[0].Grace
		equal(t, fmt.Sprint(state.Served, state.OldestMS), "8 700")
		equal(t, c.findings(), "[warning outage]")
		equal(t, len(c.Get("a").Node.InGrace()), "1")

		r.want("SET page:1 mine NX; GET page:1", "OK; mine")
	})
}

func TestNoExpiredValueAfterAChange(t *testing.T) {
	changes := []string{"DEL K", "UNLINK K", "GETDEL K", "EXPIRE K 0", "PEXPIRE K 1", "SET K new XX PX 1", "SET K new PXAT 1", "RING META K md x",
		"MULTI; DEL K; EXEC", "EVAL redis.call('del',KEYS[1]) 1 K", "RENAME K other", "DELPREFIX K", "FLUSHDB", "FLUSHALL", "SWAPDB 2 3"}

	simulateWith(t, single, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		writer := c.dial()
		writer.do("SELECT 2")

		for i := range 2 * len(changes) {
			key := fmt.Sprint("page:", 100+i)
			change := strings.ReplaceAll(changes[i/2], " K", " "+key)
			c.declare("a", "END")

			writer.want("GET "+key+"; SET "+key+" old PX 1000", "nil; OK")
			if i%2 == 0 {
				writer.do(change)
			}

			r.stock()
			c.stopDatabase(r)
			if i%2 == 1 {
				writer.want("GET "+key, "old")
				writer.do(change)
			}

			want := "nil"
			if (i%2 == 0) && strings.HasSuffix(change, "new XX PX 1") {
				want = "new" // which has expired in its turn
			}
			equal(t, change+": "+writer.do("GET "+key), change+": "+want)

			pass(time.Second)                                                             // or these stores would look like those of readers who reject the value
			r.do("MSET page:901 v page:902 v page:903 v; DEL page:901 page:902 page:903") // or the next stores would count as overtaken
		}
	})
}

func TestGraceEndsWithItsTimeAndItsRule(t *testing.T) {
	simulate(t, collapse+" grace=1s when=outage", func(t *testing.T, c cluster) {
		c.order("SET", "other:* collapse=1s grace=1h when=outage")
		r := c.dial()
		r.stock("page:1")
		c.stopDatabase(r)

		pass(300 * ms)
		r.want("GET page:1", "old")
		pass(ms)
		r.want("GET page:1", "nil")

		c.order("REMOVE", "other:*")
		c.order("SET", collapse)
		pass(2 * time.Second)
		equal(t, strings.Contains(r.do("INFO protect"), "grace_bytes:0\r\n"), "true")
	})
}

func TestDeletesHoldWhileGraceComesAndGoes(t *testing.T) {
	const rule = "page:* collapse=10ms"

	simulate(t, rule, func(t *testing.T, c cluster) {
		c.declare("a", "FOR 1m")

		var wg sync.WaitGroup
		for client := range 4 {
			r := c.dial()
			wg.Go(func() { // ends after its rounds
				for round := range 30 {
					key := fmt.Sprint("page:", 100*client+round)
					r.do("GET " + key + "; SET " + key + " old PX 5")
					pass(25 * ms)
					r.do("GET " + key)
					pass(25 * ms)

					if got := r.do("GET " + key + "; DEL " + key + "; GET " + key); !strings.HasSuffix(got, "nil") {
						t.Errorf("%s around its delete: %s", key, got)
					}
				}
			})
		}

		admin := c.dial()
		for _, removal := range []string{"FLUSHALL", "FLUSHDB", "DELPREFIX page:1"} {
			c.order("SET", rule+" grace=1m when=outage")
			pass(300 * ms)
			admin.do(removal)
			c.order("SET", rule)
			pass(200 * ms)
		}

		wg.Wait()
		equal(t, strings.Contains(admin.do("INFO protect"), "grace_served:0\r\n"), "false")
	})
}

func TestGraceWithoutWhenWaitsForADeclarationAndSaysSo(t *testing.T) {
	const written = collapse + " grace=10m"

	check := func(step string) func(*testing.T, cluster) {
		return func(t *testing.T, c cluster) {
			r := c.dial()
			r.stock("page:1")
			for range 5 { // the database is down, but nobody has said so
				pass(1100 * ms)
				r.want("GET page:901; GET page:902; GET page:903", "nil; nil; nil")
			}

			equal(t, c.report().Rules[0].Rule, toldGrace)
			equal(t, c.findings(), "[warning protect-grace]")
			steps := fmt.Sprint(diagnose.OfProtection(new(c.report()), "")[0].Steps)
			if !strings.Contains(steps, "protect outage --for 30s") || !strings.Contains(steps, step) {
				t.Errorf("the steps should say how to declare an outage, and %q: %s", step, steps)
			}

			c.stopDatabase(r)
			r.want("GET page:1", "old")

			c.declare("a", "END")
			c.order("SET", toldGrace)
			equal(t, c.findings(), "[]")
		}
	}

	t.Run("by command", func(t *testing.T) { simulate(t, written, check("rule set '"+toldGrace+"'")) })
	t.Run("configured", func(t *testing.T) {
		configure := func(o *node.Options) { o.ProtectRules = []string{written} }
		simulateWith(t, configure, "", check("protect-rules"))
	})
}

func TestAJoinerLearnsThatARuleLacksWhen(t *testing.T) {
	simulate(t, collapse+" grace=10m", func(t *testing.T, c cluster) {
		c.Add("b", "a")
		c.Settled(0, 1, 2, 3)

		var report controlapi.Protection
		equal(t, controlapi.Read(c.Do("b", "RING", "PROTECTION"), &report), "<nil>")
		equal(t, fmt.Sprintln(report.Rules[0].Rule, report.Rules[0].LacksWhen), toldGrace+" true\n")
	})
}
