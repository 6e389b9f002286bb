package client_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

// oneWay is how long bytes take to a node.
const oneWay = time.Millisecond

// inStartOfAll has a client of node a, which is back from a stop of all and awaits node b.
func inStartOfAll(t *testing.T, test func(*world, *client.Client)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		sim := clustertest.NewSim(t)
		defer sim.Close()
		sim.Change = func(o *node.Options) {
			o.WarmDir = dir
			o.KeyClasses = []string{"sessions high sess:*"}
		}

		sim.Add("a")
		sim.Add("b", "a")
		sim.Settled()
		for _, name := range []string{"a", "b"} {
			sim.Kill(name)
			sim.Rumours.Forget(sim.ID(name))
		}
		pass(time.Second)
		sim.Add("a")
		sim.Net.Latency(oneWay)

		w := &world{T: t}
		c, err := client.Open(t.Context(), client.Options{Seeds: []string{"a:7001"}, Dialer: sim.Net.Dialer("client")})
		w.ok(err)
		defer c.Close()

		test(w, c)
	})
}

func TestRefusalInAStartOfAllIsReturnedAtOnce(t *testing.T) {
	inStartOfAll(t, func(w *world, c *client.Client) {
		if _, err := c.Get(w.Context(), "page"); !errors.Is(err, client.ErrNotFound) {
			w.Errorf("Get of another key has returned %v", err)
		}

		began := time.Now()
		for range 10 { // more than a breaker bears
			_, err := c.Get(w.Context(), "sess:1")
			reply, _ := errors.AsType[client.ServerError](err)
			if !errors.Is(err, client.ErrUnavailable) || reply.Code() != "RCSTARTING" {
				w.Errorf("Get has returned %v", err)
			}
		}
		w.equal("the time of ten refusals", time.Since(began), 10*2*oneWay)

		w.gets(w.cacheOn(c, options{Name: "sess"}), "1", "v", client.SourceLoader)
	})
}

func TestRefusedSessionRationsTheLoadsOfOtherKeys(t *testing.T) {
	inStartOfAll(t, func(w *world, c *client.Client) {
		pages := w.cacheOn(c, options{MaxStale: time.Minute})
		w.gets(w.cacheOn(c, options{Name: "sess", MaxStale: time.Minute}), "1", "v")

		began := time.Now()
		together(200, func(i int) { w.gets(pages, fmt.Sprint(i), "v") })
		if took := time.Since(began); took > 100*ms {
			w.Errorf("200 loads took %v", took)
		}
	})
}
