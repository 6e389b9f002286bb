package protect_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestCollapseKeptTheOldRowAfterADelete(t *testing.T) {
	simulate(t, "page:* collapse=10s", func(t *testing.T, c cluster) {
		for i, remove := range []string{"DEL K", "UNLINK K", "MULTI; DEL K; EXEC", "DELPREFIX page:", "FLUSHDB"} {
			key := fmt.Sprint(" page:", i)
			old := c.dial()
			writer := c.dial()
			later := c.dial()

			old.want("GET"+key, "nil")
			writer.do(strings.ReplaceAll(remove, " K", key))
			writer.want("GET"+key, "nil")
			later.send("GET" + key)
			old.want("SET"+key+" old", "OK")
			pass(50 * ms)
			writer.want("SET"+key+" new", "OK")
			later.expect("new", 0)
		}
	})
}

func TestADeleteSendsOneWaiterToLoadAgain(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		first := c.dial()
		second := c.dial()
		c.dial().want("GET page:1", "nil")
		first.send("GET page:1")
		second.send("GET page:1")

		c.dial().want("DEL page:1", "0")
		first.expect("nil", 20*ms)
		first.want("SET page:1 new", "OK")
		second.expect("new", 0)
	})
}

func TestAWaiterLoadsIfEitherStoreMayBeOld(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		pool := c.dial()
		later := c.dial()
		pool.want("GET page:1; DEL page:1; GET page:1", "nil; 0; nil")
		later.send("GET page:1")
		pool.want("SET page:1 new; SET page:1 old", "OK; OK")
		later.expect("nil", 0)
	})
}

func TestAWriterBehindWaitersReadTheOldRowBack(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		shared := c.dial()
		c.dial().want("GET page:1", "nil")
		shared.want("GET page:1; GET page:1; DEL page:1", "nil; nil; 0")
	})
}

func TestWaitersGotHalfOfAHash(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		loader := c.dial()
		reader := c.dial()
		loader.want("HVALS page:1", "[]")
		reader.send("HVALS page:1")
		for _, step := range []string{"DEL page:1", "HSET page:1 a 1", "HSET page:1 b 2", "EXPIRE page:1 60"} {
			pass(ms)
			loader.do(step)
		}
		reader.expect("[1 2]", 0)

		loader.want("HVALS page:2", "[]")
		reader.send("HVALS page:2")
		loader.want("HSET page:2 a 1", "1")
		reader.expect("[1]", 20*ms)
	})
}

func TestOvertakenShortensOnlyAStoreWhoseMissCameBeforeTheDelete(t *testing.T) {
	simulate(t, "row:* overtaken=2s", func(t *testing.T, c cluster) {
		clients := map[byte]conn{'a': c.dial(), 'b': c.dial(), 'c': c.dial()}
		keys := 0
		for steps, want := range map[string]string{
			"a GET K, b DEL K, a SET K old":                                   "1999",
			"a GET K, b DEL K, c SET K old":                                   "1999",
			"a GET K, a DEL K, a SET K old NX":                                "1999",
			"a GET K, b DEL K, a SET K old, c GETEX K EX 60":                  "1999",
			"a GET K, b DEL K, b GET K, b SET K new, a SET K old":             "1999",
			"a GET K, a DEL K, a GET K, a SET K new, a SET K old":             "1999",
			"a GET K, b GET K, b SET K old, c DEL K, a SET K old":             "1999",
			"a HVALS K, b DEL K, a DEL K, a HSET K f old, a EXPIRE K 60":      "1999",
			"a HVALS K, b DEL K, a MULTI; DEL K; HSET K f v; PERSIST K; EXEC": "1999",
			"a GET K, b DEL K, b GET K, a SET K old, b SET K new":             "-1",
			"a GET K, b DEL K, b GET K, b SET K new NX, a SET K old NX":       "-1",
			"a GET K, a SET K old, b DEL K, a GET K, a SET K new":             "-1",
			"a HVALS K, a DEL K, a HSET K f v, a EXPIRE K 60":                 "60000",
			"a SET K 1 NX, a DEL K, b SET K 2 NX EX 60":                       "60000",
			"a GET K, b DEL K, a INCR K":                                      "-1",
		} {
			pass(61 * time.Second) // a sign of a pool is forgotten
			keys++
			key := fmt.Sprint(" row:", keys)
			for step := range strings.SplitSeq(strings.ReplaceAll(steps, " K", key), ", ") {
				clients[step[0]].do(step[2:])
			}
			if got := clients['c'].do("PTTL" + key); got != want {
				t.Errorf("%s: PTTL %s, want %s", steps, got, want)
			}
		}
	})
}

func TestMissesThatNobodyLoadedMadeAllLaterStoresLookOvertaken(t *testing.T) {
	simulate(t, "row:* overtaken=2s", func(t *testing.T, c cluster) {
		r := c.dial()
		r.do(times("GET row:1", 100))
		for range 12 {
			pass(time.Second)
			r.do("DEL row:1;" + times("GET row:1", 40) + ";" + times("SET row:1 v", 40))
		}
		r.want("TTL row:1", "-1")
	})
}

func TestALoaderThatDeletesFirstIsShortenedOnce(t *testing.T) {
	simulate(t, "row:* overtaken=2s", func(t *testing.T, c cluster) {
		const load = "GET row:1; DEL row:1; SET row:1 v; PTTL row:1"
		r := c.dial()
		r.want(load, "nil; 0; OK; 1999")
		pass(time.Minute)
		r.want(load, "nil; 0; OK; -1")
	})
}

func TestOldValueStayedAfterADeleteByPrefix(t *testing.T) {
	simulate(t, "row:* holdoff=5s", func(t *testing.T, c cluster) {
		c.order("SET", "row:a:o* overtaken=5s")
		r := c.dial()
		r.do("GET row:a:o1; DELPREFIX row:a:")
		r.do("SET row:a:1 old; SET row:a:o1 old; SET row:a:o2 v; SET row:b:1 v; SELECT 1; SET row:a:1 v")
		pass(5 * time.Second)
		r.want("GET row:a:1; SELECT 0; GET row:a:1; GET row:a:o1; GET row:a:o2; GET row:b:1", "v; OK; nil; nil; v; v")
		r.want("SET row:a:1 new; TTL row:a:1", "OK; -1")
	})
}
