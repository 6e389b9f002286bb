package clustertest

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

func TestSlowPreviousOwnerLogsNobodyOut(t *testing.T) {
	for _, mode := range []string{setting.AfterCrashKeep, setting.AfterCrashFade} {
		synctest.Test(t, func(t *testing.T) {
			const logins = 40
			sim := NewSim(t)
			defer sim.Close()
			sim.Change = func(o *node.Options) {
				o.Replicas = 1
				o.JoinSteps = 1
				o.AfterCrash = mode
			}

			giver := sim.Add("a")
			for i := range logins {
				sim.Do("a", "SET", fmt.Sprint("login:", i), "ann")
			}

			taker := sim.Open("b", nil, giver.Addr)
			taker.Node.Transfer().SetPaused(true)
			if err := taker.Node.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			sim.Settled()
			<-time.After(2 * time.Second)
			sim.Net.Delay("a", "b", 60*time.Millisecond)

			// A Router, as in the SDK, is told to repeat a read that a plain client is made to wait for.
			router, err := respclient.NewRouter(respclient.RouterOptions{Seeds: []string{giver.Addr}, Timeout: time.Second,
				Conn: respclient.Options{Dialer: sim.Net.Dialer("client")}})
			if err != nil {
				t.Fatal(err)
			}
			defer router.Close()

			var plainMisses, routedMisses int
			for i := 0; i < logins; i += 2 {
				if reply, _ := sim.Follow(3, "a", "GET", fmt.Sprint("login:", i)); reply.Text() != "ann" {
					plainMisses++
				}

				key := fmt.Sprint("login:", i+1)
				reply, err := router.Do(t.Context(), []byte("GET"), []byte(key))
				if err != nil || reply.Text() != "ann" {
					routedMisses++
				}
			}

			if plainMisses+routedMisses > 0 {
				t.Errorf("under %s, %d plain and %d routed reads missed", mode, plainMisses, routedMisses)
			}
		})
	}
}
