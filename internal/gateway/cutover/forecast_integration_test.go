//go:build integration

package cutover

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// startFleet starts proxies, and returns a client of each.
func (c *caches) startFleet(step, proxies int) (f Fleet, clients []func(commands string) string) {
	quiet := slog.New(slog.DiscardHandler)
	for range proxies {
		p, err := proxy.Start(proxy.Options{Addr: "127.0.0.1:0", Plan: New(step, 0).Remember([]string{"old"}, quiet), Timeout: time.Minute,
			Server:   server.Options{Logger: quiet, MaxValue: 1 << 20},
			Upstream: proxy.Upstream{Addrs: []string{c.addrs[proxy.New]}}, Old: &proxy.Upstream{Addrs: []string{c.addrs[proxy.Old]}}})
		if err != nil {
			c.t.Fatal(err)
		}
		c.t.Cleanup(p.Close)
		f.Addrs = append(f.Addrs, p.Addr())
		clients = append(clients, c.clientOf(p.Addr()))
	}
	return f, clients
}

func (c *caches) clientOf(addr string) func(commands string) string {
	talk := clustertest.Talk(c.t, addr)
	return func(commands string) string {
		var replies []string
		for line := range strings.SplitSeq(commands, ";") {
			replies = append(replies, showOne(talk(line)))
		}
		return strings.Join(replies, " ")
	}
}

// refusedStep returns the reasons for which a step is refused.
func refusedStep(t *testing.T, f Fleet, to int) []string {
	_, err := f.SetStep(t.Context(), to, false)
	if err == nil {
		return nil
	}
	return strings.Split(err.Error(), "\n")[1:]
}

func TestNothingSaysWhatStep3WillBreak(t *testing.T) {
	c := newCaches(t)
	unseen := c.talk[proxy.Old]("script load", "return 7").Text()
	c.play("old: config set notify-keyspace-events Ex")
	f, apps := c.startFleet(0, 2)
	for _, app := range apps {
		app("xadd log * items 1; xlen log; hincrby cart items 1; mset a 1 b 2; multi; set a 1; incr b; exec; multi; set {t}a 1; incr {t}b; exec")
	}
	apps[0]("pfadd visitors a; rename a b; setbit bits 4000000 1; eval redis.call('pfadd',KEYS[1],1) 1 l; eval redis.call('del',ARGV[1]) 0 k; evalsha " + unseen + " 0")
	seen := apps[0]("script load return(8)")
	c.clientOf(f.Addrs[1])("select 16; psubscribe __keyevent@0__:expired")
	breaking := []string{`XADD will fail, because ring-cache lacks that command; give these keys another home (requests: 2,`, "PFADD will fail",
		"a transaction with keys in several slots", "RENAME with keys", `max-value (requests: 1,`, "scripts that call PFADD", "scripts that call DEL without",
		"NOSCRIPT", "keyspace notifications will stop"}

	cluster, err := importer.Connect(t.Context(), respclient.Options{}, c.addrs[proxy.New])
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	o, err := f.Overview(t.Context(), cluster, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	wantLines(t, o.Problems, append(breaking, "at step 4, XLEN will fail", "refused SELECT 1 times")...)

	wantLines(t, append(refusedStep(t, f, 1), refusedStep(t, f, 2)...))
	wantLines(t, refusedStep(t, f, 3), breaking...)
	c.play("new: config set notify-keyspace-events EA")
	wantLines(t, refusedStep(t, f, 3), breaking[:len(breaking)-1]...)
	if _, err := f.SetStep(t.Context(), 3, true); err != nil {
		t.Fatal(err)
	}
	if got := apps[1]("evalsha " + seen + " 0; hget cart items; xlen log; xlen none; pfcount visitors"); got != "8 2 2 0 1" {
		t.Error(got)
	}
}

func TestAppendGrowsBeyondMaxValueUnnoticed(t *testing.T) {
	c := newCaches(t)
	f, apps := c.startFleet(2, 1)
	half := strings.Repeat("v", 150_000)
	apps[0]("append log " + half + "; append log " + half)
	wantLines(t, refusedStep(t, f, 3), "max-value (requests: 1,")
}

func TestStepLeavesKeysBehind(t *testing.T) {
	c := newCaches(t)
	c.play("old: mset a 1 b 2; set brief 1 px 900")
	c.talk[proxy.Old]("xadd h * f v")
	c.play("old: sadd s m")
	f, apps := c.startFleet(3, 2)
	wantLines(t, refusedStep(t, f, 4), `keys of type set that are only in the old cache`, `keys of type stream will be out of reach`, "run `ringcache import window` and `ringcache import copy`, and see what that skips (2 in all;")
	apps[0]("incr a; incr b; del h s; set c 3 ex 100")
	for _, step := range []int{4, 3, 2} {
		wantLines(t, refusedStep(t, f, step))
	}
	apps[1]("incr a")
	wantLines(t, refusedStep(t, f, 1), "run `ringcache import back` at step 2 (2 in all;")
	sum, err := f.CopyBack(t.Context(), 1e6, func(controlapi.CopiedBack) {})
	if err != nil || sum.Stored != 2 {
		t.Errorf("%+v, %v", sum, err)
	}
	wantLines(t, refusedStep(t, f, 1))
	if got := apps[0]("mget a b c; expire c 101 gt; expire c 102 lt"); got != "[3 3 3] 1 0" {
		t.Error(got)
	}
}

func TestBatchWriteWorksAtEveryStep(t *testing.T) {
	c := newCaches(t)
	f, apps := c.startFleet(0, 1)
	for step := range 6 {
		if _, err := f.SetStep(t.Context(), step, false); step > 0 && err != nil {
			t.Fatal(err)
		}
		got := apps[0](fmt.Sprintf("multi; setex a 100 %d; mset b %[1]d c 0; del c; exec; mget a b c", step))
		if want := fmt.Sprintf("OK QUEUED QUEUED QUEUED [OK OK 1] [%d %[1]d nil]", step); got != want {
			t.Errorf("step %d: %s, want %s", step, got, want)
		}
	}
}
