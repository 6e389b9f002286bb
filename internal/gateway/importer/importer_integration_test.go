//go:build integration

package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

func sourcesAt(t *testing.T, addr, door string) (sources []Source) {
	servers, err := OpenRedis(t.Context(), respclient.Options{}, addr, door)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range servers {
		t.Cleanup(func() { s.Close() })
		sources = append(sources, s)
	}
	return sources
}

func TestCopyAndVerify(t *testing.T) {
	t.Parallel()
	c, ours := newCluster(t)
	addr := clustertest.StartRedis(t, "--enable-debug-command", "yes").Addr
	old, from := clustertest.Talk(t, addr), sourcesAt(t, addr, "")
	for command := range strings.SplitSeq("debug populate 600;expire key:1 900;hset h f v;xadd x * f v;setrange big 5000 x;set d v;move d 2", ";") {
		old(command)
	}
	old("function load", "#!lua name=lib\nredis.register_function('f', function() end)")
	wantCopy(t, c, from, false, "602 stored, 0 refused, map[function library:[lib] stream:[x] too large:[big]] <nil>")
	wantCopy(t, c, from, false, "0 stored, 602 refused")
	ours("select 2")
	if got := ours("get d").Text(); got != "v" {
		t.Errorf("database 2 has %q", got)
	}
	ours("select 0")
	if was, is := old("pexpiretime key:1").Int, ours("pexpiretime key:1").Int; is > was || is < was-60_000 {
		t.Errorf("the deadline was %d and is %d", was, is)
	}
	if got, err := c.Verify(t.Context(), from, 50, 0); err != nil || got.Checked != 51 || got.Faults() != 0 {
		t.Errorf("%+v, %v", got, err)
	}
	ours("persist key:1")
	ours("del key:2")
	ours("hset h g w")
	if got, err := c.Verify(t.Context(), from, 0, 0); fmt.Sprint(*got) != "{602 3 {1 [key:2]} {1 [h]} {1 [key:1]}}" || err != nil {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := from[0].(*Redis).Writes(t.Context()); fmt.Sprint(got) != "map[expire:1 function|load:1 hset:1 move:1 set:1 setrange:1 xadd:1]" {
		t.Errorf("writes: %v, %v", got, err)
	}
}

func TestCollectionThatDoesNotFitIsCountedAndNotCut(t *testing.T) {
	c, ours := newCluster(t)
	ours("config set max-collection 100kb")
	addr := clustertest.StartRedis(t).Addr
	old := clustertest.Talk(t, addr)
	old("hset wide a b c", strings.Repeat("v", 5000))
	for key, members := range map[string]int{"fits": 2000, "tight": 12_000, "long": 40_000} { // only the node can tell that tight is too large
		old("eval", "for i = 1, ARGV[1] do redis.call('zadd', KEYS[1], i, 'm' .. i) end", "1", key, fmt.Sprint(members))
	}
	r, err := c.Copy(t.Context(), sourcesAt(t, addr, ""), CopyOptions{})
	if err != nil || r.Stored != 1 || r.Reasons[TooLarge].Count != 3 || ours("dbsize").Int != 1 || ours("zcard fits").Int != 2000 {
		t.Errorf("%+v, %v", r, err)
	}
}

// A copy is no change of a client: it would fill the window's filter, and could not be repeated.
func TestEvictedCollectionIsCopiedAgain(t *testing.T) {
	c, ours := newCluster(t)
	addr := clustertest.StartRedis(t).Addr
	clustertest.Talk(t, addr)("eval", "for i = 1, 20000 do redis.call('sadd', 'large', 'member' .. i) end redis.call('sadd', 'small', 1)", "0")
	wantCopy(t, c, sourcesAt(t, addr, ""), false, "2 stored")
	ours("del small")
	ours("config set maxmemory 100kb")
	clustertest.Eventually(t, "eviction", func() bool { return ours("dbsize").Int == 0 })
	ours("config set maxmemory 64mb")
	wantCopy(t, c, sourcesAt(t, addr, ""), false, "1 stored, 1 refused")
}

func TestLeftoverOnTheWrongShardIsNotCopied(t *testing.T) {
	c, ours := newCluster(t)
	shard, door := clustertest.StartRedis(t).Addr, clustertest.StartRedis(t).Addr
	clustertest.Talk(t, shard)("mset replaced old deleted old")
	clustertest.Talk(t, door)("set replaced new")
	wantCopy(t, c, sourcesAt(t, shard, door), false, "1 stored, 0 refused, map[expired or deleted:[deleted]] <nil>")
	if got := ours("get replaced").Text(); got != "new" {
		t.Error(got)
	}
}

func TestCopyFromARedisCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("a Redis Cluster takes seconds to form")
	}
	t.Parallel()
	first, second := clustertest.StartRedis(t, "--cluster-enabled", "yes").Addr, clustertest.StartRedis(t, "--cluster-enabled", "yes").Addr
	a, b := clustertest.Talk(t, first), clustertest.Talk(t, second)
	a("cluster addslotsrange 0 8191")
	b("cluster addslotsrange 8192 16383")
	a("cluster meet " + strings.Replace(second, ":", " ", 1))
	clustertest.Eventually(t, "cluster", func() bool { return a("set b 1").Err() == nil && b("set a 1").Err() == nil })
	c, _ := newCluster(t)
	wantCopy(t, c, sourcesAt(t, first, ""), false, "2 stored, 0 refused, map[] <nil>")
}

func TestCopyEvictsItselfAndReportsSuccess(t *testing.T) {
	c, ours := newCluster(t)
	ours("config set maxmemory 1mb")
	addr := clustertest.StartRedis(t, "--enable-debug-command", "yes").Addr
	clustertest.Talk(t, addr)("debug populate 1000 key 4000")
	r, err := c.Copy(t.Context(), sourcesAt(t, addr, ""), CopyOptions{Rate: 1e6})
	if kept := ours("dbsize").Int; err != nil || r.Stored != 1000 || r.Evicted < 500 || r.Evicted+kept > 1000 {
		t.Errorf("%+v, %v; %d keys are there", r, err, kept)
	}
}
