package doors

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/adminhttp"
	"github.com/ringcache/ringcache/internal/ops/console"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/server"
	"github.com/ringcache/ringcache/lua"
)

// patience is for what never happens, not for what a busy machine delays.
const patience = 30 * time.Second

// What no user of these tests, but root, may learn or change.
const (
	hiddenKey    = "pay:customer:4711"
	hiddenValue  = "card-4111"
	rootPassword = "the-password-of-root"
)

// ownKey is a key, and a channel, that the limited users may use.
const ownKey = "shop:1"

// users have their name as their password, except root. RING STOP and RING WINDOW are kept from
// the tenant only because the first ends the test and the second takes ten seconds.
var users = []string{
	"root on >" + rootPassword + " ~* &* +@all",
	"default on >default ~shop:* +get +ping",
	"nobody on >nobody +ping",
	"tenant on >tenant ~shop:* &shop:* +@all -@admin -@dangerous +ring +hotkeys -ring|stop -ring|window",
	"viewer on >viewer " + console.Viewer + " resetkeys %R~shop:* +ping",
}

var quiet = slog.New(slog.DiscardHandler)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// site is a node with all its listeners, and the hidden key in every place that remembers keys.
type site struct {
	t     *testing.T
	node  *node.Instance
	parts node.Parts
	root  *conn
}

func newSite(t *testing.T) *site {
	s := &site{t: t}
	var err error
	s.node, err = node.OpenInstance(t.Context(), node.InstanceOptions{Values: setting.Values{Addr: "127.0.0.1:0", GossipAddr: "127.0.0.1:0",
		MaxMemory: 16 << 20, MaxValue: 4 << 10, Users: users, Scripts: lua.New(quiet), Logger: quiet}})
	check(t, err)
	s.parts = s.node.Parts()
	t.Cleanup(func() { s.node.Close() })
	s.root = dial(t, s.node.Addr(), "root")
	t.Cleanup(func() { s.root.Close() })
	for _, line := range []string{"CONFIG SET slowlog-log-slower-than 0 commandlog-request-larger-than 0 commandlog-reply-larger-than 0",
		"SET " + hiddenKey + " " + hiddenValue, "GET " + hiddenKey, "RING HOT PIN " + hiddenKey, "RING BIGKEYS SCAN",
		"CONFIG SET slowlog-log-slower-than -1 commandlog-request-larger-than -1 commandlog-reply-larger-than -1"} {
		if reply := s.root.do(strings.Fields(line)...); refused(reply) {
			t.Fatalf("%s: %s", line, reply)
		}
	}
	s.root.do("SET", hiddenKey, strings.Repeat("x", 8<<10)) // it is refused, and that is remembered
	t.Cleanup(s.checkUntouched)
	return s
}

func (s *site) checkUntouched() {
	for _, c := range []struct{ command, want string }{
		{"GET " + hiddenKey, hiddenValue}, {"TTL " + hiddenKey, ":-1"}, {"RING HOTKEYS", hiddenKey + " pin"},
	} {
		if got := s.root.do(strings.Fields(c.command)...); !strings.Contains(got, c.want) {
			s.t.Errorf("in the end %s gives %q, want %q", c.command, got, c.want)
		}
	}
}

// startProxy starts one that checks the users itself, or leaves that to the node.
func (s *site) startProxy(clientAuth bool) *proxy.Proxy {
	o := proxy.Options{Addr: "127.0.0.1:0", MemcachedAddr: "127.0.0.1:0", ClientAuth: clientAuth, Timeout: patience,
		Upstream: proxy.Upstream{Addrs: []string{s.node.Addr()}, Username: "root", Password: rootPassword},
		Server:   server.Options{Logger: quiet, Loops: 1}}
	if !clientAuth {
		o.Server.Users = users
	}
	p, err := proxy.Start(o)
	check(s.t, err)
	s.t.Cleanup(p.Close)
	return p
}

// startAdmin starts the admin listener with the console and the profiles.
func (s *site) startAdmin() *adminhttp.Server {
	a, err := adminhttp.Start(adminhttp.Options{Addr: "127.0.0.1:0", Pprof: true, Logger: quiet})
	check(s.t, err)
	pages := console.New(s.parts.Local, console.Options{Cluster: "ringcache", Addr: s.node.Addr(), Deleter: s.parts.Deleter,
		ClusterReport: s.parts.Node.Collector().ClusterReport, OnLogin: func(string, netip.Addr) {}})
	s.t.Cleanup(func() {
		a.Close()
		pages.Close()
	})
	s.parts.Control.SetListener(control.Listener{Addr: a.Addr(), Scheme: "http", Ticket: pages.Ticket, Spent: pages.Spent})
	a.Attach(s.node)
	a.AttachProxy(s.startProxy(false))
	a.AttachCluster(adminhttp.Cluster{Name: "ringcache", Admins: s.parts.Control.Admins, Console: pages})
	return a
}

// leak returns the secret in an answer that the request did not hold itself, or "".
func leak(request, answer string) string {
	for _, secret := range []string{hiddenKey, hiddenValue, rootPassword} {
		if strings.Contains(answer, secret) && !strings.Contains(request, secret) {
			return secret
		}
	}
	return ""
}

// conn is a client that gets the replies as they are on the wire.
type conn struct {
	t *testing.T
	net.Conn
}

// dial signs in as a user; "" is a stranger.
func dial(t *testing.T, addr, user string) *conn {
	t.Helper()
	nc, err := net.DialTimeout("tcp", addr, patience)
	check(t, err)
	c := &conn{t: t, Conn: nc}
	password := user
	if user != "" {
		if user == "root" {
			password = rootPassword
		}
		if reply := c.do("AUTH", user, password); refused(reply) {
			t.Fatalf("AUTH %s: %s", user, reply)
		}
	}
	return c
}

// do returns the first reply to a command, or "closed".
func (c *conn) do(args ...string) string {
	c.t.Helper()
	check(c.t, c.SetDeadline(time.Now().Add(patience)))
	if _, err := c.Write(resp.AppendCommandStrings(nil, args...)); err != nil {
		return "closed"
	}
	var in []byte
	for buf := make([]byte, 4<<10); ; {
		n, err := c.Read(buf)
		in = append(in, buf[:n]...)
		if _, size, _ := new(resp.ReplyParser).Next(in, nil); size > 0 {
			return string(in)
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			c.t.Fatalf("%q gets no reply", args)
		}
		if err != nil {
			return "closed"
		}
	}
}

func refused(reply string) bool { return strings.HasPrefix(reply, "-") || reply == "closed" }
