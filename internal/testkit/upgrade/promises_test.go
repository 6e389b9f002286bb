package upgrade

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// These are guarantees that no list of names shows. A read never returns a value older than an
// acknowledged write. Near caches are for those who accept a lag, and Fresh, Peek, Do and loaders get past them.

// hotKey is read as bytes, and as the key "hot" of the typed cache "t".
const hotKey = "t:hot"

// hotCluster is a node that owns hotKey and takes it for hot, without any rule.
type hotCluster struct {
	t      *testing.T
	addr   string
	writer *client.Client
	typed  *client.Cache[string, string] // on writer
}

func startHotCluster(t *testing.T) *hotCluster {
	c := &hotCluster{t: t, addr: freeAddr(t)}
	serve(t, current, c.addr, "--cluster-secret", clusterSecret)
	cluster(t, current, c.addr, "wait")
	cluster(t, current, c.addr, "pin", reply(t, c.addr, "CLUSTER", "KEYSLOT", hotKey).Text(), c.addr)
	c.writer = connect(t, c.addr)
	c.typed = typedCache(t, c.writer, "t", nil)

	// A report makes the key hot however slow this machine is. Its many writes call for level 1t,
	// at which a kept value is certain to lag.
	conn, err := respclient.Dial(t.Context(), c.addr, respclient.Options{Password: password, DialTimeout: limit, StallAfter: limit})
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	report := resp.AppendCommandStrings(nil, "HOTKEYS", "REPORT", "", hotKey, "50000", "40000", "0")
	t.Cleanup(proc.Watch(t.Context(), 200*time.Millisecond, func() { _, _ = conn.Do(t.Context(), report) }))
	return c
}

func typedCache(t *testing.T, c *client.Client, name string, load client.LoaderFunc[string, string]) *client.Cache[string, string] {
	o := client.CacheOptions[string, string]{Name: name}
	if load != nil {
		o.Loader = load
	}
	cache, err := client.NewCache(c, o)
	must(t, err)
	return cache
}

func (c *hotCluster) client(addr string, near client.Near) *client.Client {
	opened, err := client.Open(c.t.Context(), client.Options{Seeds: []string{addr}, Password: password, Timeout: time.Minute, Near: near})
	must(c.t, err)
	c.t.Cleanup(func() { opened.Close() })
	return opened
}

// reader returns hotKey's value, or the stored entry that ends with it.
type reader func(ctx context.Context) (string, error)

// lagging returns how many of n reads do not see the write that was acknowledged just before.
func (c *hotCluster) lagging(ctx context.Context, read reader, n int) (lags int) {
	c.t.Helper()
	for range n {
		value := fmt.Sprint("<", time.Now().UnixNano(), ">")
		must(c.t, c.typed.Set(c.t.Context(), "hot", value))
		got, err := read(ctx)
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			c.t.Fatal(err)
		}
		if len(got) < len(value) || got[len(got)-len(value):] != value {
			lags++
		}
	}
	return lags
}

// comesFromMemory waits until a reader lags, which shows that a near cache answers it.
func (c *hotCluster) comesFromMemory(ctx context.Context, what string, read reader) {
	c.t.Helper()
	must(c.t, proc.Poll(c.t.Context(), limit, func(context.Context) error {
		if c.lagging(ctx, read, 20) == 0 {
			return errors.New(what + " is not answered by a near cache")
		}
		return nil
	}))
}

// neverLags reads while busy keeps the near cache filled, and other callers share the requests.
func (c *hotCluster) neverLags(ctx context.Context, busy reader, reads map[string]reader) {
	c.t.Helper()
	for what, read := range reads {
		stop := proc.Watch(ctx, time.Millisecond, func() {
			_, _ = busy(client.AllowNear(c.t.Context()))
			_, _ = read(ctx)
		})
		if lags := c.lagging(ctx, read, 50); lags > 0 {
			c.t.Errorf("%s missed %d of 50 acknowledged writes", what, lags)
		}
		stop()
	}
}

// bytesCache is what a Client and a Node have in common.
type bytesCache interface {
	Get(ctx context.Context, key string) ([]byte, error)
	MGet(ctx context.Context, keys ...string) ([][]byte, error)
}

func plainReads(c bytesCache) map[string]reader {
	reads := map[string]reader{
		"Get": func(ctx context.Context) (string, error) {
			value, err := c.Get(ctx, hotKey)
			return string(value), err
		},
		"MGet": func(ctx context.Context) (string, error) {
			values, err := c.MGet(ctx, "cold", hotKey)
			return string(values[1]), err
		},
	}

	if sdk, ok := c.(*client.Client); ok {
		reads["GetMany"] = func(ctx context.Context) (string, error) {
			values, err := sdk.GetMany(ctx, []string{hotKey, "cold"})
			return string(values[hotKey]), err
		}
	}

	return reads
}

// plainReadsLagOnlyOnRequest checks the plain reads of a client or a node with default options.
func (c *hotCluster) plainReadsLagOnlyOnRequest(reads map[string]reader) {
	ctx, get := c.t.Context(), reads["Get"]
	for what, read := range reads {
		c.comesFromMemory(client.AllowNear(ctx), what+" with AllowNear", read)
	}
	c.neverLags(ctx, get, reads)
	c.neverLags(client.AllowNear(client.Fresh(ctx)), get, map[string]reader{"Get with Fresh and AllowNear": get})

	// This rule equals the default, but somebody has written it.
	reply(c.t, c.addr, "RING", "HOT", "RULE", "SET", "* auto")
	c.comesFromMemory(ctx, "Get under a rule", get)
	c.neverLags(client.Fresh(ctx), get, map[string]reader{"Get with Fresh under a rule": get})
	reply(c.t, c.addr, "RING", "HOT", "RULE", "REMOVE", "*")
	must(c.t, proc.Poll(ctx, limit, func(context.Context) error {
		if c.lagging(ctx, get, 50) > 0 {
			return errors.New("the rule was removed, but Get still lags")
		}
		return nil
	}))
}

func TestPlainReadOfAClientMissesNoAcknowledgedWrite(t *testing.T) {
	c := startHotCluster(t)
	plain := c.client(c.addr, client.NearHot)
	c.plainReadsLagOnlyOnRequest(plainReads(plain))

	cache := typedCache(t, plain, "t", nil)
	c.comesFromMemory(t.Context(), "a typed cache", func(ctx context.Context) (string, error) { return cache.Get(ctx, "hot") })
	for _, near := range []client.Near{client.NearPlain, client.NearAll} {
		asking := c.client(c.addr, near)
		c.comesFromMemory(t.Context(), fmt.Sprint("Get with Near ", near), plainReads(asking)["Get"])
	}
}

func TestPlainReadOfANodeMissesNoAcknowledgedWrite(t *testing.T) {
	c := startHotCluster(t)
	embed := func(nearPlain bool) map[string]reader {
		n, err := ringcache.Open(ringcache.Options{Addr: freeAddr(t), Seeds: []string{c.addr}, ClusterSecret: clusterSecret, Password: password,
			MaxMemory: 16 << 20, JoinSteps: 1, NearPlain: nearPlain})
		must(t, err)
		t.Cleanup(func() { n.Close() })
		cluster(t, current, n.Addr(), "wait", "--healthy", "--timeout", limit.String())
		return plainReads(n)
	}
	c.plainReadsLagOnlyOnRequest(embed(false))
	c.comesFromMemory(t.Context(), "Get with NearPlain", embed(true)["Get"])
}

func TestUpdatesUnderALockAreNotLostOnceTheKeyIsHot(t *testing.T) {
	c, ctx := startHotCluster(t), t.Context()
	processes := []*client.Client{c.client(c.addr, client.NearHot), c.client(c.addr, client.NearHot)}
	for _, p := range processes {
		c.comesFromMemory(client.AllowNear(ctx), "Get with AllowNear", plainReads(p)["Get"])
	}
	must(t, c.writer.Set(ctx, hotKey, []byte("0"), 0))
	const each = 100
	var wg sync.WaitGroup
	for _, p := range processes {
		wg.Go(func() {
			for done := 0; done < each && !t.Failed(); {
				locked, err := p.SetWith(ctx, "lock", nil, client.SetOptions{IfAbsent: true})
				if locked.Stored {
					err = increment(ctx, p)
					done++
				}
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	if got := reply(t, c.addr, "GET", hotKey).Text(); got != strconv.Itoa(2*each) {
		t.Errorf("%d increments under a lock left the value at %s", 2*each, got)
	}
}

// increment reads and writes hotKey, and then releases the lock.
func increment(ctx context.Context, c *client.Client) error {
	old, readErr := c.Get(ctx, hotKey)
	n, _ := strconv.Atoi(string(old))
	writeErr := c.Set(ctx, hotKey, []byte(strconv.Itoa(n+1)), 0)
	_, unlockErr := c.Remove(ctx, "lock")
	return errors.Join(readErr, writeErr, unlockErr)
}

func TestFreshReadsAndLoadersGetPastAProxysNearCache(t *testing.T) {
	c, ctx, proxy := startHotCluster(t), t.Context(), freeAddr(t)
	startProxy(t, current, proxy, "proxy", "--addr", proxy, "--password", password, "--upstream", c.addr, "--upstream-password", password,
		"--timeout", "1m", "--near-cache", "1mb")
	c.comesFromMemory(ctx, "a Redis client", func(ctx context.Context) (string, error) {
		v, err := ask(ctx, proxy, "GET", hotKey)
		return v.Text(), err
	})

	app := c.client(proxy, client.NearHot)
	cache := typedCache(t, app, "t", nil)
	get := func(ctx context.Context) (string, error) { return cache.Get(ctx, "hot") }
	getMany := func(ctx context.Context) (string, error) {
		values, err := cache.GetMany(ctx, "hot", "cold")
		return values["hot"], err
	}
	c.comesFromMemory(ctx, "a typed Get", get)
	c.comesFromMemory(ctx, "a typed GetMany", getMany)
	c.neverLags(client.Fresh(ctx), get, map[string]reader{"a fresh Get": get, "a fresh GetMany": getMany})

	pages := typedCache(t, app, "page", func(ctx context.Context, _ string) (string, error) { return get(ctx) })
	off := typedCache(t, c.client(proxy, client.NearOff), "t", nil)
	c.neverLags(ctx, get, map[string]reader{
		"a loader": func(ctx context.Context) (string, error) { return pages.Get(ctx, fmt.Sprint(time.Now().UnixNano())) },
		"Peek":     func(ctx context.Context) (string, error) { return cache.Peek(ctx, "hot") },
		"NearOff":  func(ctx context.Context) (string, error) { return off.Get(ctx, "hot") },
		"Do": func(ctx context.Context) (string, error) {
			v, err := app.Do(ctx, "get", hotKey)
			return v.Text(), err
		},
	})
	c.plainReadsLagOnlyOnRequest(plainReads(app))
}
