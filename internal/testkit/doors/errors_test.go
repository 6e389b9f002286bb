package doors

import (
	"errors"
	"testing"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/transport/server"
)

func TestADeadNodeWasNotUnavailableThroughTheProxy(t *testing.T) {
	n, err := ringcache.Open(ringcache.Options{Addr: "127.0.0.1:0", Single: true, MaxMemory: 16 << 20, Logger: quiet})
	check(t, err)
	defer n.Close()

	p, err := proxy.Start(proxy.Options{Addr: "127.0.0.1:0", Upstream: proxy.Upstream{Addrs: []string{n.Addr()}}, Timeout: time.Second,
		Server: server.Options{Logger: quiet, Loops: 1}})
	check(t, err)
	defer p.Close()

	c, err := client.Open(t.Context(), client.Options{Seeds: []string{p.Addr()}, Timeout: patience})
	check(t, err)
	defer c.Close()

	n.Close()
	_, readErr := c.Get(t.Context(), "k")
	for _, err := range []error{readErr, c.Set(t.Context(), "k", nil, 0)} {
		reply, _ := errors.AsType[client.ServerError](err)
		if !errors.Is(err, client.ErrUnavailable) || reply.Code() != "RCUNAVAILABLE" {
			t.Errorf("%v, want ErrUnavailable with the proxy's reply", err)
		}
	}
}
