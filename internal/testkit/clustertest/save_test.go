package clustertest

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// The mishap comes after every member has found that it can save, and before it does.
func TestStopSucceededAlthoughASaveFailed(t *testing.T) {
	for want, mishap := range map[string]func(s *Sim, dir string){
		"b:7001: engine: entries are not kept": func(_ *Sim, dir string) { _ = os.RemoveAll(dir) },
		"b:7001 ended without confirming":      func(s *Sim, _ string) { s.Net.Kill("b") },
	} {
		dirs := map[string]string{"a": t.TempDir(), "b": t.TempDir()}
		simulate(t, func(t *testing.T, s *Sim) {
			s.Change = func(o *node.Options) {
				name := o.Host
				o.WarmDir = dirs[name]
				o.OnShutdown = func(string) { // in the order of the root package
					n := s.Get(name)
					_ = n.Node.Close()
					_ = n.srv.Drain(context.Background())
				}
			}
			s.Add("a", "a")
			s.Add("b", "a")
			s.Settled(everySlot()...)
			pass(time.Minute)
			c, err := controlclient.NewClient(respclient.Options{Dialer: s.Net.Dialer("client")}, "a:7001")
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			time.AfterFunc(peer.AskWait/2, func() { mishap(s, dirs["b"]) })
			_, _, err = c.Stop(context.Background(), true)
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "a:7001") {
				t.Errorf("%v, want %q", err, want)
			}
		})
	}
}
