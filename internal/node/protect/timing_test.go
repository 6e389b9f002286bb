package protect_test

import (
	"fmt"
	"testing"
)

func TestLoadTimeWasThriceTheQuerysAfterAMissThatNobodyLoaded(t *testing.T) {
	simulate(t, "page:* early=on", func(t *testing.T, c cluster) {
		r := c.dial()
		r.want("SET page:1 v PX 1000", "OK")
		pass(800 * ms)
		equal(t, c.apart(4, "GET page:1;"), "v; v; v; nil") // this reader loads nothing
		r.want("GET look:1; GET slow:1", "nil; nil")        // nor does the first of these
		pass(201 * ms)
		r.want("GET page:1; GET look:1; GET look:1; GET slow:1", times("nil", 4))
		pass(100 * ms)
		r.want("SET page:1 v; SET look:1 v; SET look:1 v; SET slow:1 v", times("OK", 4))
		pass(201 * ms)
		r.want("SET slow:1 v", "OK")
		for range 2 { // while the sample waits for further stores, and afterwards
			took := map[string]int64{}
			for _, p := range c.report().Prefixes {
				took[p.Keys] = p.PerMinute.LoadMS
			}
			equal(t, fmt.Sprint(took), "map[look:*:100 page:*:100 slow:*:301]")
			r.do("DEL page:1; DEL look:1")
		}
	})
}

func TestEarlyDoubledTheQueriesOfDjangosCachePage(t *testing.T) {
	simulate(t, ":1:* early=on", func(t *testing.T, c cluster) {
		const header, page = " :1:views.decorators.cache.cache_header..a1", " :1:views.decorators.cache.cache_page..GET.a1.b2"
		r := c.dial()
		r.want("SET"+header+" h PX 1000; SET"+page+" p PX 1000", "OK; OK")
		pass(900 * ms)
		equal(t, c.apart(6, "GET"+header+"; GET"+page+";"), times("h; p", 3)+"; h; nil; "+times("h; p", 2))
	})
}

func TestEarlyDoubledTheQueriesOfLoadersThatOnlyAdd(t *testing.T) {
	simulate(t, "page:* early=on", func(t *testing.T, c cluster) {
		r := c.dial()
		for _, round := range [][2]string{{" NX", "v"}, {"", "nil"}} {
			r.want("GET page:1; GET page:1", "nil; nil")
			pass(50 * ms)
			r.want("SET page:1 v PX 1000"+round[0], "OK")
			pass(950 * ms)
			equal(t, c.apart(4, "GET page:1;"), "v; v; v; "+round[1])
			pass(100 * ms)
		}
	})
}
