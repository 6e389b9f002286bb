package client_test

import (
	"regexp"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/clienttest"
)

func TestNearLateReplyRevivesAnExpiredKey(t *testing.T) {
	inHotWorld(t, func(w *hotWorld) {
		for _, key := range []string{"1:k", "1t:k", "2:k"} {
			p := w.reader("p", key)
			w.ok(p.Set(w.Context(), key, []byte("v"), 10*ms))
			p.Delay.Store(int64(80 * ms))
			wait := start(1, func(int) { p.get(key) })
			pass(50 * ms)
			w.equal(key, p.get(key), client.ErrNotFound)
			wait()
		}
		p := w.reader("p", "1:k")
		c := w.cacheOn(p.Client, options{Name: "1", TTL: 10 * ms})
		w.ok(c.Set(w.Context(), "k", "expires"))
		p.Delay.Store(int64(80 * ms))
		wait := start(1, func(int) { p.get("1:k") })
		pass(50 * ms)
		w.gets(c, "k", "v")
		wait()
	})
}

func TestNearMGetTearsAnMSet(t *testing.T) {
	inHotWorld(t, func(w *hotWorld) {
		p := w.reader("p", "1t:{u}")
		w.writer.do("MSET", "1t:{u}", "new", "cold:{u}", "new")
		got, err := p.MGet(w.Context(), "1t:{u}", "cold:{u}")
		w.ok(err)
		w.equal("hot key", string(got[0]), string(got[1]))
	})
}

func TestNearRefusedReportsFillTheACLLog(t *testing.T) {
	needsOwnNodes(t)
	notShort(t)
	inWorld(t, 1, func(w *world) {
		admin := &process{Client: w.connect(client.Options{}), w: w}
		admin.do("ACL", "SETUSER", "u", "on", ">p", "~*", "+@all", "-hotkeys")
		p := &process{Client: w.connect(client.Options{Username: "u", Password: "p"}), w: w}
		w.equal("connected", await(func() bool {
			p.cost("k", 20)
			return p.NearStats().Links > 0
		}), true)
		pass(10 * time.Second)
		w.equal("refusals", admin.do("ACL", "LOG").Array()[0].Map()["count"].Text(), 1)
	})
}

func TestNearFrozenOwnerHidesItsReplica(t *testing.T) {
	notShort(t)
	needsOwnNodes(t)
	inWorldOf(t, clienttest.Options{Nodes: 2, Replicas: 1}, func(w *world) {
		c := w.cacheOn(w.connect(client.Options{Near: client.NearAll, Timeout: time.Second}), options{MaxStale: time.Minute})
		w.ok(c.Set(w.Context(), "{k}1", "v"))
		pass(10 * time.Second)
		c.Get(w.Context(), "{k}2")
		w.Freeze(w.Owner("c:{k}1"))
		w.gets(c, "{k}1", "v") // from memory, once its shared request has timed out
		pass(400 * ms)
		w.gets(c, "{k}1", "v", client.SourceCopy)
	})
}

func TestNearOneSlowReplyOpensTheBreaker(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.cacheOn(w.connect(client.Options{Near: client.NearAll}), options{Policy: client.FailFast})
		w.ok(c.Set(w.Context(), "k", "v"))
		w.Freeze()
		together(20, func(i int) {
			pass(time.Duration(i) * ms)
			c.Get(w.Context(), "k")
		})
		w.equal("open breakers", c.Stats().OpenBreakers, "[]")
	})
}

func TestNearIdleClientSendsNothing(t *testing.T) {
	inHotWorld(t, func(w *hotWorld) {
		const key = "1:k"
		p := w.reader("p", key)
		chatter := func() []string {
			return regexp.MustCompile(`(report|lease):calls=\d+`).FindAllString(w.sim.Do(w.owner(key), "INFO", "commandstats").Text(), -1)
		}
		pass(25 * time.Second)
		before := chatter()
		pass(10 * time.Second)
		w.equal("kinds of commands", len(before), 2)
		w.equal("reports and pings", chatter(), before)
		p.get(key)
		pass(3 * time.Second)
		w.equal("GETs under a new lease", p.cost(key, 100), 0)
	})
}
