package protect_test

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// loadsIn has five clients of a database read a cold key, and returns how many had to load it.
func (c cluster) loadsIn(db, key string) (loads int) {
	var readers []conn
	for range 6 {
		r := c.dial()
		defer r.Close()
		r.want("SELECT "+db, "OK")
		readers = append(readers, r)
	}

	for _, r := range readers[1:] {
		r.send("GET " + key)
	}
	pass(50 * ms)
	readers[0].want("SET "+key+" v", "OK")

	for _, r := range readers[1:] {
		if r.read(1) == "nil" {
			loads++
			r.do("SET " + key + " v")
		}
	}
	return loads
}

func TestARuleForOneDatabaseDidNothing(t *testing.T) {
	simulate(t, `db3:"page:"* collapse=500ms`, func(t *testing.T, c cluster) {
		equal(t, []int{c.loadsIn("0", "page:1"), c.loadsIn("3", "page:1")}, "[5 1]")

		c.order("SET", "page:* collapse=500ms")
		c.order("SET", `db3:"page:"* off`)
		equal(t, []int{c.loadsIn("0", "page:2"), c.loadsIn("3", "page:2")}, "[1 5]")

		c.order("SET", "page:3* collapse=500ms")
		equal(t, c.loadsIn("3", "page:3"), "1")
	})
}

func TestAdviceStaysInTheUsersDatabase(t *testing.T) {
	users := func(o *node.Options) { o.Users = []string{"shop on >shop ~* +@all db=3", "one on >one ~t:1:* +@all"} }
	simulateWith(t, users, "", func(t *testing.T, c cluster) {
		c.dial().want("INCR page:secret; INCR t:2:secret", "1; 1")
		c.loadsIn("0", "secret:1")
		c.loadsIn("3", "page:1")

		shop := c.dialAs("a", "shop")
		if got := shop.do("RING PROTECTION"); strings.Contains(got, "secret") || !strings.Contains(got, `db3:"page:"* collapse`) {
			t.Error(got)
		}

		for user, rule := range map[string]string{"shop": "page:* off", "one": "t:1:* off", "": "page:* off"} {
			r := c.dialAs("a", user)
			_, _ = r.Write(resp.AppendCommandStrings(nil, "RING", "PROTECTION", "TRY", rule))
			if got := r.read(1); strings.Contains(got, "secret") != (user == "") || strings.HasPrefix(got, "ERR") {
				t.Errorf("%q is told %s", user, got)
			}
		}
	})
}
