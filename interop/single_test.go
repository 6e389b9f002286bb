package interop

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ringcache/ringcache/client"
)

// Clients that know nothing of clusters use any keys together on "serve --single".
func TestPlainClientsOnASingleNode(t *testing.T) {
	t.Parallel()
	addr := newCluster(t, "single").add("--single").Addr
	t.Run("go-redis", func(t *testing.T) {
		c, ctx := redis.NewClient(&redis.Options{Addr: addr}), t.Context()
		defer c.Close()
		err := c.Watch(ctx, func(tx *redis.Tx) error {
			_, err := tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.MSet(ctx, "a", 1, "b", 2)
				return p.Rename(ctx, "b", "c").Err()
			})
			return err
		}, "a", "b")
		sum := redis.NewScript("return redis.call('get', KEYS[1]) + redis.call('get', 'c')").Run(ctx, c, []string{"a"})
		if err != nil || sum.Val() != int64(3) {
			t.Error(err, sum)
		}
	})
	t.Run("SDK", func(t *testing.T) {
		c, err := client.Open(t.Context(), client.Options{Seeds: []string{addr}, Timeout: waitLimit, Retry: client.NoRetry})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if n, err := c.Incr(t.Context(), "sdk", 7); n != 7 {
			t.Error(n, err)
		}
	})
	t.Run("redis-py", func(t *testing.T) {
		if exec.Command("/usr/bin/python3", "-c", "import redis").Run() != nil {
			t.Skip("python3-redis is not installed")
		}
		drive(t, "/usr/bin/python3", "-c", `
import redis, sys
r = redis.from_url("redis://" + sys.argv[1] + "/0")
keys = {b"py%d" % i: b"v" for i in range(3000)}
done, info, values = r.pipeline().mset(keys).info().mget(list(keys)).execute()
assert done and info["cluster_enabled"] == 0 and values == list(keys.values())
assert set(r.scan_iter("py*", 100)) == set(keys)
with r.lock("lock", timeout=600):
    assert r.delete(*keys) == 3000
print("fine")`, addr)
	})
	t.Run("ioredis", func(t *testing.T) {
		drive(t, "node", "-e", `
const r = new (require(process.argv[1]))(process.argv[2]);
r.multi().mset("x", 1, "y", 2).mget("x", "y").del("x", "y").exec().then(replies => {
  console.log(replies.map(pair => pair[1]).join() === "OK,1,2,2" ? "fine" : replies);
  r.quit();
});`, ioredis(t), addr)
	})
}

// The steps of docs/start/replace-redis.md: the client keeps its address and its keys.
func TestSingleNodeGrowsBehindTheProxy(t *testing.T) {
	t.Parallel()
	dir, ctx := t.TempDir(), t.Context()
	f := newCluster(t, "grows")
	single := f.add("--single", "--data-dir", dir)
	c := redis.NewClient(&redis.Options{Addr: single.Addr})
	defer c.Close()
	keys := strings.Split("abcdefghijklmnopqrstuvwxyz", "")
	for _, key := range keys {
		c.Set(ctx, key, key, 0)
	}
	f.leave(single)
	f.add("--data-dir", dir, "--proxy-addr", single.Addr)
	f.add("--join-steps", "1")
	f.settled()
	if values, err := c.MGet(ctx, keys...).Result(); fmt.Sprint(values) != fmt.Sprint(keys) {
		t.Error(values, err)
	}
}
