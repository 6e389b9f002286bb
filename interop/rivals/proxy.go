package main

import (
	"context"
	"io"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// lastSlot is the highest slot number of Redis Cluster.
const lastSlot = 16383

// startProxy runs the one proxy beside the application.
func (r *run) startProxy(ctx context.Context) error {
	// The studies count the requests that are answered during a fault, so their proxy does not wait through it.
	flags := "--fail-fast=auto --timeout=1s "
	proxy := machines.Proxy{Binary: r.proxyBinary}
	if (r.result.Product == production) || (r.result.Product == valkey) { // with one timeout, so that their calls fail alike
		proxy.Files = r.files
		flags = "--fail-fast=auto --timeout=2500ms --replica-reads=on "
	}
	proxy.Flags = strings.Fields(flags + r.ProxyFlags)

	return r.cluster.StartProxy(ctx, proxy)
}

// moveBehindProxy makes the application take the proxy for the owner of every slot.
// Its writes with WAIT still go to the nodes, since the proxy has no such command.
func (r *run) moveBehindProxy(ctx context.Context) error {
	if !r.BehindProxy {
		return nil
	}

	if err := r.startProxy(ctx); err != nil {
		return err
	}

	options := clientOptions([]string{machines.ProxyAddr}, r.Timeout)
	options.ClusterSlots = func(context.Context) ([]redis.ClusterSlot, error) {
		return []redis.ClusterSlot{{End: lastSlot, Nodes: []redis.ClusterNode{{Addr: machines.ProxyAddr}}}}, nil
	}

	direct := r.app.client
	r.app.client = redis.NewClusterClient(options)

	return direct.Close()
}

// proxySpent is the proxy's CPU so far, if the application is behind it.
func (r *run) proxySpent() (time.Duration, error) {
	if !r.BehindProxy {
		return 0, nil
	}

	return r.cluster.OtherCPU()
}

// proxyMicrosEach is the proxy's CPU for a request of the application, which can be several commands.
func (p *period) proxyMicrosEach() float64 { return float64(p.ProxyCPU.Microseconds()) / p.requests() }

func (results comparison) proxyCosts(w io.Writer) {
	if results[0].Setting.BehindProxy {
		results.table(w, 1, []column{{proxyCPU.title, func(p *period) string { return grouped(int(p.proxyMicrosEach())) }}})
	}
}
