package interop

import (
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

const nodeRedisVersion = "6.4.0"

func startProxy(t *testing.T, addr string, f *cluster, flags ...string) *proc.Process {
	var g proc.Group
	t.Cleanup(g.Close)
	p, err := g.Start(t.Context(), proc.Spec{Binary: binary, Addr: addr, Count: "proxy serving",
		Args: append([]string{"proxy", "--addr", addr, "--upstream", f.addrs()[0]}, flags...)})
	if err != nil {
		t.Fatal(err)
	}
	f.await(waitLimit, "the proxy", func() error { // its port may be shared
		if p.Counted() == 0 {
			return errors.New(p.Log())
		}
		return nil
	})
	return p
}

// Clients for a single server, with their default options, use a cluster through the proxy.
func TestProxyClients(t *testing.T) {
	t.Parallel()
	f, memcached := startCluster(t, 3), freeAddr(t)
	addr := startProxy(t, freeAddr(t), f, "--timeout", "1m", "--memcached-addr", memcached).Addr
	_, port, _ := net.SplitHostPort(addr)
	t.Run("redis-cli and redis-benchmark", func(t *testing.T) {
		drive(t, "env", "PATH="+redistest.PathWith(t, "redis-cli", "redis-benchmark"), "bash", "testdata/proxy.sh", port)
	})
	t.Run("redis-py", func(t *testing.T) {
		needs(t, "/usr/bin/python3", "-c", "import redis")
		drive(t, "/usr/bin/python3", "testdata/proxy.py", port)
	})
	t.Run("phpredis", func(t *testing.T) {
		needs(t, "php", "--ri", "redis")
		drive(t, "php", "testdata/proxy.php", port)
	})
	t.Run("node-redis", func(t *testing.T) {
		drive(t, "node", "testdata/proxy.js", npmModule(t, "redis", nodeRedisVersion), port)
	})
	t.Run("ioredis", func(t *testing.T) { drive(t, "node", "testdata/proxy_ioredis.js", ioredis(t), port) })
	t.Run("go-redis", func(t *testing.T) { goRedisThroughProxy(t, addr) })
	t.Run("libmemcached", func(t *testing.T) {
		redistest.Program(t, "memccapable")
		host, port, _ := net.SplitHostPort(memcached)
		if out, err := exec.Command("memccapable", "-a", "-t", "60", "-h", host, "-p", port).CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	t.Run("pymemcache", func(t *testing.T) {
		needs(t, "/usr/bin/python3", "-c", "import pymemcache")
		drive(t, "/usr/bin/python3", "testdata/memcached.py", memcached)
	})
}

func goRedisThroughProxy(t *testing.T, addr string) {
	c, ctx, keys := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: waitLimit}), t.Context(), keyPerSlot()
	defer c.Close()
	want := func(got redis.Cmder, suffix string) {
		t.Helper()
		if text := got.String(); !strings.HasSuffix(text, suffix) {
			t.Fatalf("%s: ...%s", got.Name(), text[max(0, len(text)-200):])
		}
	}
	var pairs []string
	for _, k := range keys {
		pairs = append(pairs, k, k)
	}
	want(c.FlushAll(ctx), "OK")
	want(c.MSet(ctx, pairs), "OK")
	want(c.MGet(ctx, keys...), fmt.Sprint(keys))
	seen := map[string]bool{}
	for key := range c.Scan(ctx, 0, "", 1000).Iterator().Vals(ctx) {
		seen[key] = true
	}
	want(c.Del(ctx, keys...), fmt.Sprint(": ", len(seen)))
	if err := c.Watch(ctx, func(tx *redis.Tx) error {
		_, err := tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Incr(ctx, "n").Err() })
		return err
	}, "n"); err != nil {
		t.Fatal(err)
	}
	want(redis.NewScript("return redis.call('incr', KEYS[1])").Run(ctx, c, []string{"n"}), ": 2")
	sub := c.Subscribe(ctx, "go")
	defer sub.Close()
	_, _ = sub.Receive(ctx)
	want(c.Publish(ctx, "go", "hello"), ": 1")
	if m, err := sub.ReceiveMessage(ctx); err != nil || m.Payload != "hello" {
		t.Errorf("%v, %v", m, err)
	}
}
