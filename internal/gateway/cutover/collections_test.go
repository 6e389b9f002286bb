//go:build integration

package cutover

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringcache/ringcache/internal/gateway/dumpfile"
	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/rdb"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

func TestChangeFindsTheWholeCollection(t *testing.T) {
	newCaches(t).play(`
		old: hset h a 1 b 2; sadd s 1 2; zadd z 1.5 a; rpush l a b; expireat l 4102444800
		3: hget h a; hmget h b c; scard s; zscore z a; lrange l 0 -1 => 1 [2 nil] 2 1.5 [a b]
		new: dbsize => 0
		3: hincrby h a 1; sadd s 2 3; zadd z 2 b; lpop l; hlen h; scard s; zcard z => 2 1 1 a 2 3 2
		old: dbsize => 0
		2: hincrby h a 1; srem s 1; zincrby z 1 a; rpush l c; expiretime l => 3 1 2.5 2 4102444800
		new: dbsize => 0
		1: hgetall h; smembers s; zrange z 0 -1; lrange l 0 -1 => [a 3 b 2] [2 3] [b a] [b c]`)
}

func TestReadOfSeveralSetsSeesBothSides(t *testing.T) {
	newCaches(t).play(`
		old: sadd {t}a 1 2; sadd {t}c 2 5
		new: sadd {t}b 2 3
		3: sinter {t}a {t}b; smove {t}c {t}b 5; sunion {t}b {t}c => [2] 1 [2 3 5]
		2: sdiff {t}b {t}a => [3 5]`)
}

func TestReaderMissesAHashThatChangesSides(t *testing.T) {
	for read, want := range map[string]string{"hmget h f none": "[v nil]", "hscan h 0 match f": "[0 [f v]]", "hlen h": "2"} {
		c := newCaches(t)
		c.play("old: hset h f v")
		c.during(proxy.Old, strings.Fields(read)[0], "3: hset h g w")
		c.play("3: " + read + " => " + want)
	}
}

func TestCollectionThatCannotMoveStaysWhole(t *testing.T) {
	c := newCaches(t)
	c.play(`
		old: hset h small v large ` + strings.Repeat("v", 300_000) + `
		3: hset h small w; hdel h large; expireat h 4102444800; hget h small => RCTOOLARGE RCTOOLARGE 1 v
		old: hlen h; expiretime h => 2 4102444800
		new: dbsize => 0
		3: hset timed f v g w; hexpire timed 900 fields 1 f; sadd s a => 2 [1] 1`)
	if c.talk[proxy.Old]("command info hexpire").Elems[0].IsNull() { // before Redis 7.4
		c.play("2: hset timed f x; hget timed f => ERR v")
		for _, step := range []int{backStep, carryStep} {
			c.play("old: del s")
			if done, err := c.plans[step].copyPage(c.do, "0"); done != (controlapi.CopiedBack{Cursor: "0", Read: 2, Stored: 1, Skipped: 1}) || err != nil {
				t.Errorf("going back at step %d: %+v, %v", step, done, err)
			}
			c.play("old: smembers s; ttl s; exists timed => [a] -1 0")
		}
	}
}

func TestBlockingPopLeavesItsElementInTheCluster(t *testing.T) {
	c := newCaches(t)
	c.play("old: rpush copied a b\nnew: rpush copied a b; rpush moved c")
	_, apps := c.startFleet(2, 1)
	if got := apps[0]("blpop copied 1; blpop moved 1"); got != "[copied a] [moved c]" {
		t.Error(got)
	}
	c.play("3: lrange copied 0 -1; exists moved => [b] 0")
}

// uses has commands for each type, whose key is K and in which N is any number. The first one fills a key.
var uses = map[string][]string{
	"string": {"append K N", "get K", "strlen K"},
	"hash":   {"hset K fN N", "hdel K fN", "hincrby K n N", "hmget K fN fN", "hlen K"},
	"set":    {"sadd K mN", "srem K mN", "smismember K mN mN", "scard K"},
	"zset":   {"zadd K N.5 mN", "zpopmin K", "zincrby K N mN", "zrange K 0 2 withscores", "zrank K mN"},
	"list":   {"rpush K N", "lpop K", "lpush K N", "lindex K N", "llen K"},
}

// tenant is an application with keys of its own. It sends everything to a Redis that does not move too.
type tenant struct {
	t      *testing.T
	random *rand.Rand
	keys   []string // each begins with its type
	still  func(string, ...string) resp.Value
	calls  atomic.Int64
}

func (a *tenant) send(to func(string, ...string) resp.Value, key, command string) {
	for command = strings.Replace(command, "K", key, 1); strings.Contains(command, "N"); {
		command = strings.Replace(command, "N", fmt.Sprint(a.random.IntN(400)), 1)
	}
	if got, want := showOne(to(command)), showOne(a.still(command)); got != want {
		a.t.Errorf("%s: %.100s, want %.100s", command, got, want)
	}
}

func usesOf(key string) []string { return uses[key[:strings.IndexByte(key, ':')]] }

// fill writes all keys, of which every ninth is large and every fourth has a TTL.
func (a *tenant) fill(old func(string, ...string) resp.Value) {
	for i, key := range a.keys {
		name, rest, _ := strings.Cut(usesOf(key)[0], " K")
		times := []int{600, 1, 2, 3, 5, 8, 13, 21, 34}[i%9]
		if name == "append" {
			times = 1
		}
		a.send(old, key, name+" K"+strings.Repeat(rest, times))
		if i%4 == 0 {
			a.send(old, key, "expireat K 4102444800")
		}
	}
}

// work uses half of the keys, so that the others are left to the copy.
func (a *tenant) work(ctx context.Context, doors []func(string, ...string) resp.Value) {
	for ctx.Err() == nil && !a.t.Failed() {
		key := a.keys[a.random.IntN(len(a.keys)/2)]
		commands := usesOf(key)
		command := commands[a.random.IntN(len(commands))]
		if a.random.IntN(100) == 0 {
			command = "del K"
		}
		a.send(doors[a.random.IntN(len(doors))], key, command)
		a.calls.Add(1)
	}
}

// A Redis with all five types in three databases moves to three nodes through two proxies, which are
// at different steps half of the time. Every reply, and in the end every key, must be as without the move.
func TestAllTypesMoveInUnderLoad(t *testing.T) {
	for _, from := range []string{"server", "file"} {
		t.Run(from, func(t *testing.T) { moveAllTypes(t, from == "file") })
	}
}

var movedDatabases = []string{"0", "1", "7"}

func talkIn(t *testing.T, addr, db string) func(string, ...string) resp.Value {
	talk := clustertest.Talk(t, addr)
	must(t, talk("select", db).Err())
	return talk
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startNodes(t *testing.T, count int) (addr string) {
	var nodes []*clustertest.RealNode
	var seeds []string
	for range count {
		n, err := clustertest.OpenReal(func(o *node.Options) { o.WindowSettle, o.JoinSteps, o.Logger = 1, 1, slog.New(slog.DiscardHandler) }, seeds...)
		must(t, err)
		t.Cleanup(func() { n.Close() })
		nodes, seeds = append(nodes, n), []string{n.Addr}
	}
	clustertest.Eventually(t, "the nodes to agree", func() bool { return clustertest.Agreed(nodes...) })
	return nodes[0].Addr
}

func moveAllTypes(t *testing.T, fromFile bool) {
	dir, still := t.TempDir(), clustertest.StartRedis(t).Addr
	c := &caches{t: t, addrs: [2]string{proxy.New: startNodes(t, 3), proxy.Old: clustertest.StartRedis(t, "--dir", dir).Addr}}
	fleet, operators := c.startFleet(1, 2)
	ctx, stop := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()

	var tenants []*tenant
	for i := range 3 {
		db := movedDatabases[i%len(movedDatabases)]
		a := &tenant{t: t, random: rand.New(rand.NewPCG(uint64(i), 0)), still: talkIn(t, still, db)}
		for k := range 100 { // tenants in different databases have the same names
			a.keys = append(a.keys, fmt.Sprint([]string{"string", "hash", "set", "zset", "list"}[k%5], ":", i/len(movedDatabases), ":", k))
		}
		a.fill(talkIn(t, c.addrs[proxy.Old], db))
		doors := []func(string, ...string) resp.Value{talkIn(t, fleet.Addrs[0], db), talkIn(t, fleet.Addrs[1], db)}
		workers.Go(func() { a.work(ctx, doors) }) // ends with ctx
		tenants = append(tenants, a)
	}
	walk := func(steps ...int) {
		for _, step := range steps {
			for _, operator := range operators {
				if reply := operator(fmt.Sprint("config set step ", step)); reply != "OK" {
					t.Fatalf("step %d: %s", step, reply)
				}
				for _, a := range tenants {
					enough := a.calls.Load() + 40
					must(t, clustertest.Await(ctx, "requests", func() bool { return a.calls.Load() > enough || t.Failed() }))
				}
			}
		}
	}

	walk(2, 3, 2, 3)
	cluster, err := importer.Connect(ctx, respclient.Options{}, c.addrs[proxy.New])
	must(t, err)
	defer cluster.Close()
	_, err = cluster.OpenWindow(ctx)
	must(t, err)
	servers, err := importer.OpenRedis(ctx, respclient.Options{}, c.addrs[proxy.Old], "")
	must(t, err)
	defer servers[0].Close()
	var source importer.Source = servers[0]
	if fromFile {
		must(t, clustertest.Talk(t, c.addrs[proxy.Old])("save").Err())
		source, err = dumpfile.Open(ctx, filepath.Join(dir, "dump.rdb"), importer.AllDatabases)
		must(t, err)
		defer source.Close()
		walk(3) // the file grows old
	}
	report, err := cluster.Copy(ctx, []importer.Source{source}, importer.CopyOptions{})
	delete(report.Reasons, importer.Gone)
	if err != nil || report.Stored < 150 || len(report.Reasons) > 0 {
		t.Fatalf("%+v, %v", report, err)
	}
	if found, err := cluster.Verify(ctx, []importer.Source{servers[0]}, 0, 0); err != nil || found.Checked < 150 || found.Faults() > 0 {
		t.Fatalf("%+v, %v", found, err)
	}
	walk(4, 5)
	stop()
	workers.Wait()

	for i, a := range tenants {
		door := talkIn(t, fleet.Addrs[0], movedDatabases[i%len(movedDatabases)])
		for _, key := range a.keys {
			got, want := door("dump", key).Str, a.still("dump", key).Str
			if !bytes.Equal(got, want) && !rdb.Same(got, want, 0, 1<<20) {
				t.Errorf("%s differs", key)
			}
			if deadline, want := door("expiretime", key).Int, a.still("expiretime", key).Int; deadline > want+60 || deadline < want-60 {
				t.Errorf("%s expires at %d, want %d", key, deadline, want)
			}
		}
	}
}
