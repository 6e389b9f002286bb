package classrules_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func (c *cluster) bytesOf(class string) int64 {
	for _, use := range c.Get("a").Node.Engine().KeyClasses() {
		if use.Name == class {
			return use.Bytes
		}
	}

	c.t.Fatalf("there is no class %s", class)
	return 0
}

// The names are as the stores wrote them.
func TestStockClassHasTheSessionsOfCommonStores(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.Add("a")

		for store, key := range map[string]string{
			"phpredis in a cluster": "PHPREDIS_CLUSTER_SESSION:4btiojcrq8gili4b7sal5j7gla",
			"PHP's memcached":       "memc.sess.key.8cpkb7qqf3rgu2cbm0mjn5iu3d",
			"Symfony on Redis":      "sf_sci3qnqske65nijrcrtck1ghhm1",
			"Symfony on memcached":  "sf2soa4d5huoiv70tg99ks7diqdasi",
			"Flask-Session":         "session:d8135798-fcf4-4241-9bfd-2849e93dcf71",
			"redis-actionpack":      "2::6027d8e289ca16b8af185d1f2d0faa9ac6ca4ba9dcf34c3a9fe0c184f4b55693",
			"the same, as advised":  "session:2::6f3ae33afce0778de3230454ee95319153a76d288ac776e60b78352e23db0b80",
		} {
			before := c.bytesOf("sessions")
			c.store(key, 1)
			if c.bytesOf("sessions") == before {
				t.Errorf("%s: %s has no class", store, key)
			}
		}
	})
}

func TestStockClassLeavesTheKeysOfAnotherClassAlone(t *testing.T) {
	for _, class := range []string{"logins high sess:*", "logins high se* quota=20%", `logins high db0:""* quota=20%`} {
		for _, byCommand := range []bool{true, false} {
			simulate(t, func(c *cluster) {
				if !byCommand {
					c.file = func(o *node.Options) { o.KeyClasses = []string{class} }
				}
				c.Add("a")
				if byCommand {
					c.order("a", "CLASS SET", class, "OK")
				}

				c.store("sess:", 10)

				if (c.bytesOf("logins") == 0) || (c.bytesOf("sessions") != 0) {
					t.Errorf("%s should have all keys: %+v", class, c.Get("a").Node.Engine().KeyClasses())
				}
				c.notes("overrules", false)
			})
		}
	}
}

func TestStatedClassesAreAddedToTheStockOne(t *testing.T) {
	var most []string
	for _, name := range strings.Fields("a b c d e f g h") {
		most = append(most, fmt.Sprintf("%s high %[1]s:*", name))
	}

	for _, want := range []struct {
		stated     []string
		names      string
		holdsLogin bool
	}{
		{nil, "sessions", true},
		{[]string{"locks high lock:*"}, "locks sessions", true},
		{most, "a b c d e f g h sessions", true},
		{[]string{"sessions high login:*"}, "sessions", false},
		{[]string{"sessions off"}, "", false},
		{[]string{"Sessions  OFF", "locks high lock:*"}, "locks", false},
	} {
		simulate(t, func(c *cluster) {
			c.file = func(o *node.Options) { o.KeyClasses = want.stated }
			c.Add("a")
			engine := c.Get("a").Node.Engine()

			var names []string
			for _, class := range engine.KeyClasses() {
				names = append(names, class.Name)
			}

			if got := strings.Join(names, " "); (got != want.names) || (engine.HasClass("sess:1") != want.holdsLogin) {
				t.Errorf("%q gives the classes %q, and sess:1 has one: %v; want %+v", want.stated, got, engine.HasClass("sess:1"), want)
			}
		})
	}
}

func TestCommandReplacesTheStockClassUntilItIsRemoved(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.Add("a")
		engine := c.Get("a").Node.Engine()
		c.order("a", "CLASS REMOVE", "sessions", `add "sessions off" to the setting key-classes`)

		c.order("a", "CLASS SET", "sessions high login:*", "OK")
		c.notes("overrules", false)
		if engine.HasClass("sess:1") {
			t.Error("the stock patterns still apply")
		}

		c.order("a", "CLASS REMOVE", "sessions", "OK")
		if !engine.HasClass("sess:1") {
			t.Error("the stock class is not back")
		}
	})
}

func TestNoQuotaShrinksForTheStockClass(t *testing.T) {
	for _, stated := range [][]string{{"a high a:*"}, {"a high a:*", "b high b:*"}, {"a high a:* quota=60%"}, {"a high a:* quota=1mb", "b high b:*"}} {
		quotas := func(lines []string) (all []engine.KeyClassStats) {
			simulate(t, func(c *cluster) {
				c.file = func(o *node.Options) { o.KeyClasses = lines }
				c.Add("a")
				c.store("sess:", 1000)
				all = c.Get("a").Node.Engine().KeyClasses()
			})

			return all[:len(stated)]
		}

		beside := quotas(stated)
		alone := quotas(append(stated, keyclass.StockOff))
		if !slices.Equal(beside, alone) {
			t.Errorf("%q get %+v beside the stock class, and %+v without it", stated, beside, alone)
		}
	}
}
