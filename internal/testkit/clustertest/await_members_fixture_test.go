package clustertest

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/lua"
)

const (
	awaitMembers  = 20 * time.Second
	savedSessions = 90
)

// rebooted is the nodes a, b and c with the production settings and real gossip. They have sessions, which are strings
// named sess:N and hashes named sess:hN.
type rebooted struct {
	*Sim
	t      *testing.T
	dir    string
	change func(*node.Options)
	log    lockedLog
}

type lockedLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *lockedLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.text.Write(line)
}

// waits counts how often a node has begun to refuse.
func (l *lockedLog) waits() int {
	l.mu.Lock()
	defer l.mu.Unlock()

	return strings.Count(l.text.String(), "all nodes were stopped")
}

func withSessions(t *testing.T, change func(*node.Options), test func(*rebooted)) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		s.Gossip = NewGossipNet(s.Net)
		s.Net.Buffered = true
		c := &rebooted{Sim: s, t: t, dir: dir, change: change}
		c.startApart(0, "a", "b", "c")
		c.rest()

		for i := range savedSessions {
			c.want("a", fmt.Sprintf("SET sess:%d v EX 3600", i), "OK")
			c.want("a", fmt.Sprintf("HSET sess:h%d f v", i), "1")
		}
		pass(time.Second)

		test(c)
	})
}

func (c *rebooted) open(name string) *SimNode {
	seeds := []string{"a:7001", "b:7001", "c:7001"}

	return c.Open(name, func(o *node.Options) {
		o.DataDir = filepath.Join(c.dir, name)
		o.Seeds = seeds
		o.Seeded = true
		o.KeepJoining = true
		o.JoinSteps = 2
		o.Replicas = 1
		o.KeyClasses = []string{"sessions high sess:*"}
		o.AwaitMembers = awaitMembers
		o.Scripts = lua.New(nil)
		o.Logger = slog.New(slog.NewTextHandler(&c.log, nil))
		o.OnShutdown = func(string) {}
		if c.change != nil {
			c.change(o)
		}
	}, seeds...)
}

// startApart starts nodes, each so long after the one before, and returns when all serve.
func (c *rebooted) startApart(gap time.Duration, names ...string) {
	var started sync.WaitGroup
	for i, name := range names {
		if i > 0 {
			pass(gap)
		}

		n := c.open(name).Node
		started.Go(func() {
			if err := n.Start(c.t.Context()); err != nil {
				c.t.Error(err)
			}
		})
	}

	started.Wait()
}

func (c *rebooted) rest() {
	c.Settled(watched()...)
	c.quiet(c.t)
	pass(2 * time.Second)
}

// term sends SIGTERM to nodes at once.
func (c *rebooted) term(names ...string) {
	var stopped sync.WaitGroup
	for _, name := range names {
		stopped.Go(func() {
			c.Stop(name)
			c.Gossip.Kill(name)
			c.Net.Kill(name)
		})
	}

	stopped.Wait()
	pass(time.Second)
}

// stopAndKeep is `ringcache cluster stop --keep`.
func (c *rebooted) stopAndKeep(names ...string) {
	operator, err := controlclient.NewClient(respclient.Options{Dialer: c.Net.Dialer("client")}, names[0]+":7001")
	if err != nil {
		c.t.Fatal(err)
	}
	defer operator.Close()

	var stopped sync.WaitGroup
	stopped.Go(func() {
		pass(time.Second)
		for _, name := range names {
			if err := c.Get(name).Node.Close(); err != nil {
				c.t.Error(err)
			}
		}

		pass(time.Second) // they report how the save has ended
		for _, name := range names {
			c.Kill(name)
		}
	})
	if _, _, err := operator.Stop(c.t.Context(), true); err != nil {
		c.t.Error(err)
	}
	stopped.Wait()
}

// crash ends nodes without their files.
func (c *rebooted) crash(names ...string) {
	for _, name := range names {
		c.Net.Silence(name, true)
		c.Gossip.Kill(name)
	}

	for _, name := range names {
		c.Get(name).Node.ForgetEntries()
		c.Kill(name)
		c.Net.Silence(name, false)
	}
}

// refused is how show writes the error in question.
const refused = "-" + replycode.Starting

func showReply(v resp.Value) string {
	switch {
	case v.IsNull():
		return "nil"
	case v.Kind == resp.Error:
		return "-" + resp.ReplyError(v.Str).Code()
	case v.Elems == nil:
		return strings.TrimSpace(v.Text())
	}

	var parts []string
	for _, e := range v.Elems {
		parts = append(parts, showReply(e))
	}

	return fmt.Sprint(parts)
}

// do sends a command as a cluster client does that enters at a node.
func (c *rebooted) do(at, command string) string {
	v, _ := c.Follow(5, at, strings.Fields(command)...)

	return showReply(v)
}

func (c *rebooted) want(at, command, reply string) {
	c.t.Helper()
	if got := c.do(at, command); got != reply {
		c.t.Errorf("%s at %s: %q, want %q", command, at, got, reply)
	}
}

// transact sends commands between MULTI and EXEC, and returns the reply to that.
func (c *rebooted) transact(at string, commands ...string) string {
	conn, err := respclient.DialExclusive(c.t.Context(), at+":7001", respclient.Options{Proto: 2, Dialer: c.Net.Dialer("client")})
	if err != nil {
		c.t.Fatal(err)
	}
	defer conn.Close()

	var reply []byte
	for _, command := range append(append([]string{"MULTI"}, commands...), "EXEC") {
		if reply, err = conn.Ask(time.Minute, strings.Fields(command)...); err != nil {
			c.t.Fatal(err)
		}
	}

	v, _, err := new(resp.ReplyParser).Next(reply, nil)
	if err != nil {
		c.t.Fatal(err)
	}

	return showReply(v)
}

func (c *rebooted) wantAllSessions(at string) {
	c.t.Helper()
	for i := range savedSessions {
		c.want(at, fmt.Sprintf("GET sess:%d", i), "v")
		c.want(at, fmt.Sprintf("HGET sess:h%d f", i), "v")
	}
}

// wantOrdinaryMisses reads sessions that have never existed, in slots of all nodes.
func (c *rebooted) wantOrdinaryMisses(at string) {
	c.t.Helper()
	for i := range 12 {
		c.want(at, fmt.Sprintf("GET sess:never%d", i), "nil")
	}
}

// visit reads and renews keys at some nodes, whichever of them run, until end is called. That returns how often each reply came.
func (c *rebooted) visit(format string, nodes ...string) (end func() map[string]int) {
	var seeds []string
	for _, name := range nodes {
		seeds = append(seeds, name+":7001")
	}
	router, err := respclient.NewRouter(respclient.RouterOptions{Seeds: seeds, Timeout: time.Second, RefreshEvery: time.Second,
		Conn: respclient.Options{Dialer: c.Net.Dialer("client")}})
	if err != nil {
		c.t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(c.t.Context())
	seen := map[string]int{}
	var visitor sync.WaitGroup
	visitor.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			key := fmt.Appendf(nil, format, i%savedSessions)
			if v, err := router.Do(ctx, []byte("GET"), key); err == nil {
				seen[showReply(v)]++
			}
			if v, err := router.Do(ctx, []byte("EXPIRE"), key, []byte("3600")); err == nil {
				seen[showReply(v)]++
			}
			pass(3 * time.Millisecond)
		}
	})

	return func() map[string]int {
		cancel()
		visitor.Wait()
		router.Close()

		return seen
	}
}
