package protect_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const grace = collapse + " grace=1m"

// stock loads keys that live for a second, and those by which outage shows trouble.
func (c conn) stock(keys ...string) {
	for _, key := range append(keys, "page:901", "page:902", "page:903") {
		c.want("GET "+key+"; SET "+key+" old PX 1000", "nil; OK")
	}
}

// outage lets all expire, and three reloads fail. For the next two seconds there is no further probe.
func (c conn) outage() {
	pass(1100 * ms)
	c.want("GET page:901; GET page:902; GET page:903", "nil; nil; nil")
	pass(600 * ms)
	c.want("GET page:901", "old")
}

func single(o *node.Options) {
	o.Single = true
	o.Standalone = true
}

func TestGraceIsOnlyForPlainReads(t *testing.T) {
	simulateWith(t, single, grace, func(t *testing.T, c cluster) {
		r := c.dial()
		r.stock("page:1", "page:2", "page:4")
		r.outage()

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
		equal(t, fmt.Sprint(state.Served, state.OldestMS), "6 700")
		equal(t, c.findings(), "[warning grace]")
		equal(t, len(c.Get("a").Node.InGrace()), "1")

		r.want("SET page:1 mine NX; GET page:1", "OK; mine")
	})
}

func TestNoExpiredValueAfterAChange(t *testing.T) {
	changes := []string{"DEL K", "UNLINK K", "GETDEL K", "EXPIRE K 0", "PEXPIRE K 1", "SET K new XX PX 1", "SET K new PXAT 1", "RING META K md x",
		"MULTI; DEL K; EXEC", "EVAL redis.call('del',KEYS[1]) 1 K", "RENAME K other", "DELPREFIX K", "FLUSHDB", "FLUSHALL", "SWAPDB 2 3"}

	simulateWith(t, single, "", func(t *testing.T, c cluster) {
		r := c.dial()
		writer := c.dial()
		writer.do("SELECT 2")

		for i := range 2 * len(changes) {
			key := fmt.Sprint("page:", 100+i)
			change := strings.ReplaceAll(changes[i/2], " K", " "+key)
			c.order("SET", fmt.Sprint("page:* grace=1m collapse=", 500+i, "ms")) // begins in peace

			writer.want("GET "+key+"; SET "+key+" old PX 1000", "nil; OK")
			if i%2 == 0 {
				writer.do(change)
			}

			r.stock()
			r.outage()
			if i%2 == 1 {
				writer.want("GET "+key, "old")
				writer.do(change)
			}

			equal(t, change+": "+writer.do("GET "+key), change+": nil")
			r.do("MSET page:901 v page:902 v page:903 v; DEL page:901 page:902 page:903") // or the next stores would count as overtaken
		}
	})
}

func TestNoGraceForLocksCountersAndLogins(t *testing.T) {
	const token = "0123456789abcdef0123456789abcdef"
	uses := map[string]string{
		"page:busy":           "GET K; SET K me NX PX 900",
		"page:1":              "GET K; SET K 1 PX 900",
		"page:tries":          "INCR K; PEXPIRE K 900",
		"page:2":              "GET K; CLIENT CAPA next=late; GET K; SET K guest PX 900; SET K ann PX 900",
		"page:3":              "GET K; SET K ann PX 900; GETEX K PX 900",
		"page:4":              "GET K; DEL K; SET K overtaken PX 900",
		"page:session:1":      "GET K; SET K ann PX 900",
		"page:code:1":         "SET K secret PX 900",
		"page:t:" + token[1:]: "SET K secret PX 900",
	}

	simulate(t, grace, func(t *testing.T, c cluster) {
		r := c.dial()
		for key, commands := range uses {
			r.do(strings.ReplaceAll(commands, " K", " "+key))
		}

		r.do("SET page:5 warmed PX 900")
		r.stock("page:t:" + token)
		r.outage()

		r.want("GET page:5; GET page:t:"+token, "warmed; old")
		for key := range uses {
			equal(t, key+" "+r.do("GET "+key), key+" nil")
		}

		var trial controlapi.ProtectTrial
		equal(t, controlapi.Read(c.Do("a", "RING", "PROTECTION", "TRY", grace), &trial), "<nil>")
		equal(t, trial.Graced, "[{Keys:page:t:<token> Unsure:true} {Keys:page:<id> Unsure:false}]")
	})
}

func TestGraceEndsWithItsTimeAndItsRule(t *testing.T) {
	simulate(t, collapse+" grace=1s", func(t *testing.T, c cluster) {
		c.order("SET", "other:* collapse=1s grace=1h")
		r := c.dial()
		r.stock("page:1")
		r.outage()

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

func TestGraceBeginsAndEndsWithAnOutage(t *testing.T) {
	simulate(t, grace, func(t *testing.T, c cluster) {
		r := c.dial()
		rnd := rand.New(rand.NewPCG(1, 2))

		// play reads 20 times a second. A value is its own deadline.
		play := func(seconds int, hasRow func(id int) bool) (expired, failed int) {
			for range 20 * seconds {
				pass(50 * ms)
				id := rnd.IntN(100)
				got := r.do(fmt.Sprint("GET page:", id))

				switch now := time.Now().UnixMilli(); {
				case got == "nil" && hasRow(id):
					r.do(fmt.Sprint("SET page:", id, " t", now+5000, " PX 5000"))
				case got == "nil":
					failed++
				case got < fmt.Sprint("t", now):
					expired++
				}
			}
			return expired, failed
		}

		all := func(int) bool { return true }
		play(30, all)

		expired, failed := play(30, func(int) bool { return false })
		if expired < 400 || failed > 30 {
			t.Errorf("of 600 reads in the outage, %d got an expired value and %d failed", expired, failed)
		}

		play(10, all)
		expired, _ = play(60, func(id int) bool { return id%5 != 0 })
		equal(t, expired, "0")
		equal(t, slices.Contains(c.findings(), "warning grace"), "false")
	})
}

func TestADuplicateLoadCostAHotKeyItsGrace(t *testing.T) {
	const login = "page:t:0123456789abcdef0123456789abcdef"
	const twice = "GET K; CLIENT CAPA next=late; GET K; SET K one PX 900; SET K two PX 900"

	simulate(t, grace, func(t *testing.T, c cluster) {
		r := c.dial()
		for _, key := range []string{"page:1", login} {
			r.do(strings.ReplaceAll(twice, " K", " "+key))
		}

		r.stock()
		r.outage()
		r.want("GET page:1; GET "+login, "two; nil")
	})
}

func TestReadersOfAProbedKeyStampededAtTheRecovery(t *testing.T) {
	simulate(t, grace, func(t *testing.T, c cluster) {
		r := c.dial()
		r.stock()
		r.outage()
		r.want("GET page:1; SET page:1 v PX 9000; GET page:902", "nil; OK; nil")

		second := c.dial()
		second.send("GET page:902")
		r.want("SET page:902 new PX 9000", "OK")
		second.expect("new", 0)
	})
}

func TestDeletesHoldWhileGraceComesAndGoes(t *testing.T) {
	const rule = "page:* collapse=10ms"

	simulate(t, rule, func(t *testing.T, c cluster) {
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
			c.order("SET", rule+" grace=1m")
			pass(300 * ms)
			admin.do(removal)
			c.order("SET", rule)
			pass(200 * ms)
		}

		wg.Wait()
		equal(t, strings.Contains(admin.do("INFO protect"), "grace_served:0\r\n"), "false")
	})
}
