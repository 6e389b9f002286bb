//go:build integration

package cutover

import (
	"bufio"
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/lua"
)

func showOne(v resp.Value) string { return show([]resp.Value{v}) }

// caches are a redis-server and a node.
type caches struct {
	t     *testing.T
	addrs [2]string
	talk  [2]func(string, ...string) resp.Value
	in    [2]dbkey.DB // what talk has selected
	plans [LastStep + 1]*Plan
	// before may do something before a command, or make it fail.
	before func(side proxy.Side, name string) (fail bool)
}

func newCaches(t *testing.T) *caches {
	n, err := clustertest.OpenReal(func(o *node.Options) {
		o.WindowSettle, o.Logger, o.Scripts = 1, slog.New(slog.DiscardHandler), lua.New(slog.Default())
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	c := &caches{t: t, addrs: [2]string{proxy.New: n.Addr, proxy.Old: clustertest.StartRedis(t).Addr}}
	for step := range c.plans {
		c.plans[step] = New(step, 0)
	}
	return c.connect()
}

// connect returns the same caches with connections of their own.
func (c caches) connect() *caches {
	for side, addr := range c.addrs {
		c.talk[side], c.in[side] = clustertest.Talk(c.t, addr), 0
	}
	return &c
}

func (c *caches) do(side proxy.Side, cmds []proxy.Command) (replies []resp.Value) {
	for _, cmd := range cmds {
		if c.before != nil && c.before(side, cmd.Spec.Name) {
			replies = append(replies, unavailable("down"))
			continue
		}
		if c.in[side] != cmd.DB {
			c.in[side] = cmd.DB
			c.talk[side]("select", cmd.DB.String())
		}
		for i := range cmd.Queued {
			cmd.Queued[i].DB = cmd.DB
		}
		if cmd.Queued != nil {
			c.talk[side]("multi")
			c.do(side, cmd.Queued)
		}
		var words []string
		for _, arg := range cmd.Args {
			words = append(words, string(arg))
		}
		replies = append(replies, c.talk[side]("", words...))
	}
	return replies
}

// play runs lines of the form "where: commands [=> replies]". Where is old, new, or a proxy's step,
// with /2 for database 2.
func (c *caches) play(script string) {
	c.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		where, rest, _ := strings.Cut(strings.TrimSpace(line), ": ")
		text, want, checked := strings.Cut(rest, " => ")
		where, number, _ := strings.Cut(where, "/")
		batch := pipeline(text)
		for i := range batch {
			batch[i].DB, _ = command.Database([]byte(number), dbkey.MaxDatabases)
		}
		var got string
		if side, ok := map[string]proxy.Side{"old": proxy.Old, "new": proxy.New}[where]; ok {
			got = show(c.do(side, batch))
		} else {
			got = show(c.plans[where[0]-'0'].Run(c.do, batch))
		}
		if checked && got != want {
			c.t.Errorf("%s: got %s", strings.TrimSpace(line), got)
		}
	}
}

func TestSteps(t *testing.T) {
	c := newCaches(t)
	for step, want := range [][3]string{
		{"[1 nil] 1 0 OK 1", "3 nil", "2 2 nil"},
		{"[1 nil] 1 0 OK 1", "3 nil", "nil nil nil"},
		{"[1 2] 2 1 OK 2", "3 nil", "nil nil nil"},
		{"[1 2] 2 1 OK 2", "nil nil", "3 nil 1"},
		{"[nil 2] 1 1 OK 2", "nil nil", "3 nil nil"},
		{"[nil 2] 1 1 OK 2", "1 1", "3 nil nil"},
	} {
		c.play(fmt.Sprintf(`
			old: flushall; mset {t}o 1 w 1 d 1
			new: flushall; set {t}n 2; set w 2; set d 2; ring window open
			%d: mget {t}o {t}n; exists {t}o {t}n x; strlen {t}n; set w 3; del d d {t}n => %s
			old: get w; get d => %s
			new: get w; get d; get {t}o => %s`, step, want[0], want[1], want[2]))
	}
}

func TestCommandsFindThePresentValue(t *testing.T) {
	newCaches(t).play(`
		old: mset n 41 s ab e 1 lock x {t}a 1 {t}c 7 m 5 p 1 gone 1 again 9; set ttl 1 exat 4102444800
		3: get n; strlen s; expiretime ttl => 41 2 4102444800
		new: dbsize => 0
		new: ring window open
		3: incr n; incr n; append s c; expire e 100; set lock y nx; getdel gone; get gone => 42 43 3 1 nil 1 nil
		3: rename {t}a {t}b; mget {t}a {t}b; copy {t}c {t}d; exec incr m & get m => OK [nil 1] 1 [6 6]
		3: get p; del p; get p; incr p; incr ttl; persist ttl => 1 1 nil 1 2 1
		new: ring window open
		3: incr again => 10
		old: keys * => [{t}c]`)
}

// mcrouter 111: a read warms the new cache with a value that was deleted since.
func TestDeletedValueReturns(t *testing.T) {
	for _, overtakes := range []string{"3: del k", "2: del k", "4: pexpire k 0", "4: exec del k", "3: flushall"} {
		c := newCaches(t)
		c.before = func(_ proxy.Side, name string) bool {
			if name == "offer" {
				c.before = nil
				c.play(overtakes)
			}
			return false
		}
		c.play("old: set k old\nnew: ring window open\n3: get k\n3: get k => nil")
		if c.before != nil {
			t.Error("nothing was offered")
		}
	}
}

// autumn 2592: a lock that is taken on one side and released on the other stays until it expires.
func TestLockLeftBehind(t *testing.T) {
	const release = "eval if_redis.call('get',KEYS[1])==ARGV[1]_then_return_redis.call('del',KEYS[1])_end_return_0 1 lock"
	newCaches(t).play(`
		2: set lock a nx => OK
		3: ` + release + ` a
		3: set lock b nx => OK
		2: ` + release + ` b
		2: exists lock; set lock c nx => 0 OK
		new: ring window open
		3: set lock d nx; ` + release + ` d; ` + release + ` c => nil 0 1
		2: exists lock => 0`)
}

func TestWholeKeyspace(t *testing.T) {
	newCaches(t).play(`
		old: mset o 1 both 1
		new: set n 1; set both 1
		3: keys *; scan 0 match ?; scan 1 match ? count 100000; scan x => [both n o] [1 [o]] [0 [n]] ERR
		1: script load return_1; exec flushall
		new: dbsize; evalsha e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0 => 0 1`)
}

func TestOldCacheIsDown(t *testing.T) {
	c := newCaches(t)
	c.play("old: mset k old n 41\nnew: set here 1; ring window open")
	c.before = func(side proxy.Side, _ string) bool { return side == proxy.Old }
	c.play(`3: get here; get k; incr n; set k new; set n 1 ex 0 => 1 nil RCUNAVAILABLE RCUNAVAILABLE ERR`)
	p := c.plans[3]
	p.retrySome(c.do, proxy.Old)
	if p.Status(nil).FailedDeletes != 1 || p.Status(nil).Spooled != 1 {
		t.Errorf("%+v", p.Status(nil))
	}
	c.before = nil
	ctx, stop := context.WithCancel(t.Context())
	p.Retry(ctx, func(side proxy.Side, cmds []proxy.Command) []resp.Value {
		stop()
		return c.do(side, cmds)
	})
	c.play("old: get k => nil\n3: incr n => 42")
	if p.Status(nil).Spooled != 0 {
		t.Errorf("%+v", p.Status(nil))
	}
}

func TestExpireDestroysAStream(t *testing.T) {
	c := newCaches(t)
	c.talk[proxy.Old]("xadd h * f v")
	c.play(`
		new: ring window open
		3: expire h 100; set h 1 nx; eval return_redis.call('xlen',KEYS[1]) 1 h => 1 WRONGTYPE WRONGTYPE
		3: type h; del h; type h => stream 1 none`)
}

func TestKeysHidesASideThatFails(t *testing.T) {
	c := newCaches(t)
	c.before = func(side proxy.Side, _ string) bool { return side == proxy.Old }
	c.play("3: keys * => RCUNAVAILABLE")
}

// TestThroughAProxy covers what the proxy adds to the plan: its connections, subscriptions, CONFIG and the retries.
func TestThroughAProxy(t *testing.T) {
	c := newCaches(t)
	p, err := proxy.Start(proxy.Options{Addr: "127.0.0.1:0", Plan: c.plans[2], Timeout: time.Minute,
		Upstream: proxy.Upstream{Addrs: []string{c.addrs[proxy.New]}}, Old: &proxy.Upstream{Addrs: []string{c.addrs[proxy.Old]}}})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	client := clustertest.Talk(t, p.Addr())
	expect := func(commands, want string) {
		t.Helper()
		var replies []resp.Value
		for command := range strings.SplitSeq(commands, ";") {
			replies = append(replies, client(command))
		}
		if got := show(replies); got != want {
			t.Errorf("%s: %s, want %s", commands, got, want)
		}
	}
	subscriber, err := net.Dial("tcp", p.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer subscriber.Close()
	subscriber.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprintln(subscriber, "subscribe ch")
	heard := bufio.NewReader(subscriber)
	hear := func(last byte) {
		if text, err := heard.ReadString(last); err != nil || strings.Count(text, "message") > 1 {
			t.Errorf("the subscriber got %q, %v", text, err)
		}
	}
	hear(':')
	expect("mset a 1 b 2 n 5; hset h f v; publish ch X; config set step 4; config set step 3; config get step", "OK 1 1 ERR OK [step 3]")
	hear('X')
	c.play("new: ring window open")
	expect("mget a b c; watch n; multi; incr n; exec; hset h g w; hget h f; publish ch Y", "[1 2 nil] OK OK QUEUED [6] 1 v 1")
	hear('Y')
	c.play("old: acl setuser default -del")
	expect("set a 2", "RCUNAVAILABLE")
	if info := client("info proxy").Text(); !strings.Contains(info, "spooled_deletes:1") {
		t.Error(info)
	}
	c.play("old: acl setuser default +del")
	clustertest.Eventually(t, "the retry", func() bool { return c.plans[2].Status(nil).Spooled == 0 })
	c.play("old: mget a b n => [nil 2 nil]")
}
