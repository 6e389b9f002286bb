package proxy

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
	"github.com/ringcache/ringcache/lua"
)

// patience is for what never happens, not for what a busy machine delays.
const patience = 30 * time.Second

// unstated, as a Timeout, gives a proxy the default of the product instead of that of its harness.
const unstated = -1

var quiet = slog.New(slog.DiscardHandler)

func scaled(usual, long int) int {
	if os.Getenv("RINGCACHE_LONG") != "" {
		return long
	}
	return usual
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	// A join touches every slot, which takes seconds of CPU under the race detector.
	ctx, cancel := context.WithTimeout(t.Context(), 6*patience)
	defer cancel()
	check(t, clustertest.Await(ctx, what, ok))
}

// transports runs a test on event loops, on a goroutine per connection, and on loops that pace
// themselves as those of `ringcache proxy` do.
func transports(t *testing.T, test func(*testing.T, Options)) {
	t.Parallel()
	for _, io := range []string{server.IOAuto, server.IOStd} {
		t.Run(io, func(t *testing.T) { test(t, Options{Server: server.Options{IO: io}}) })
	}
	t.Run("paced", func(t *testing.T) {
		test(t, Options{Server: server.Options{HoldProcessor: runtime.GOMAXPROCS(0) > 1}})
	})
}

func startProxy(t testing.TB, o Options, upstream ...string) *Proxy {
	t.Helper()
	o.Addr, o.Timeout, o.Upstream.Addrs = cmp.Or(o.Addr, "127.0.0.1:0"), cmp.Or(o.Timeout, patience), upstream
	o.Timeout = max(o.Timeout, 0) // see unstated
	o.Server.Logger, o.Server.Loops = cmp.Or(o.Server.Logger, quiet), cmp.Or(o.Server.Loops, 1)
	p, err := Start(o)
	check(t, err)
	t.Cleanup(p.Close)
	return p
}

func (p *Proxy) metric(want string) (sum float64) {
	p.Metrics(func(name, _ string, value float64, labels ...string) {
		if strings.HasPrefix(strings.Join(append([]string{name}, labels...), " ")+" ", want+" ") {
			sum += value
		}
	})
	return sum
}

// conn is a client. Replies are written as in "[OK nil 3 -ERR text]".
type conn struct {
	t testing.TB
	*respclient.Exclusive
}

func dial(t testing.TB, addr string) *conn {
	t.Helper()
	return dialAs(t, addr, "", "")
}

func dialAs(t testing.TB, addr, user, password string) *conn {
	t.Helper()
	x, err := respclient.DialExclusive(t.Context(), addr, respclient.Options{Proto: 2, DialTimeout: patience, Username: user, Password: password})
	check(t, err)
	t.Cleanup(func() { x.Close() })
	return &conn{t, x}
}

// send writes commands, separated by semicolons, as one pipeline, and counts them.
func (c *conn) send(commands string) (n int) {
	c.t.Helper()
	var req []byte
	for line := range strings.SplitSeq(strings.TrimSuffix(commands, ";"), ";") {
		req, n = resp.AppendCommandStrings(req, strings.Fields(line)...), n+1
	}
	c.SetWriteDeadline(time.Now().Add(patience))
	_, err := c.Write(req)
	check(c.t, err)
	return n
}

func (c *conn) raw() []byte {
	c.t.Helper()
	c.SetReadDeadline(time.Now().Add(2 * patience))
	reply, err := c.Next()
	check(c.t, err)
	return reply
}

func (c *conn) read(n int) string {
	c.t.Helper()
	replies := make([]string, n)
	for i := range replies {
		replies[i] = show(decode(c.raw()))
	}
	return strings.Join(replies, "; ")
}

func show(v resp.Value) string {
	switch v.Kind {
	case resp.Null:
		return "nil"
	case resp.Error:
		return "-" + v.Text()
	case resp.Array, resp.Map, resp.Set, resp.Push:
		var parts []string
		for _, e := range v.Elems {
			parts = append(parts, show(e))
		}
		return fmt.Sprint(parts)
	}
	return v.Text()
}

func (c *conn) do(commands string) string {
	c.t.Helper()
	return c.read(c.send(commands))
}

// want sends commands and checks their replies; "..." stands for any text.
func (c *conn) want(commands, replies string) {
	c.t.Helper()
	c.expect(c.send(commands), replies)
}

func (c *conn) expect(n int, replies string) {
	c.t.Helper()
	got := c.read(n)
	rest, ok := "\x00"+got+"\x00", true
	for part := range strings.SplitSeq("\x00"+replies+"\x00", "...") {
		if _, rest, ok = strings.Cut(rest, part); !ok {
			c.t.Fatalf("got  %.2000s\nwant %.2000s", got, replies)
		}
	}
}

// numbered joins n copies of a format, each with its number.
func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

func addNode(t testing.TB, seeds ...string) *clustertest.RealNode {
	t.Helper()
	n, err := clustertest.OpenReal(func(o *node.Options) { o.Logger, o.Scripts, o.JoinSteps = quiet, lua.New(quiet), 1 }, seeds...)
	check(t, err)
	t.Cleanup(func() { n.Close() })
	return n
}

func startRing(t testing.TB, n int) []*clustertest.RealNode {
	t.Helper()
	nodes := []*clustertest.RealNode{addNode(t)}
	for len(nodes) < n {
		nodes = append(nodes, addNode(t, nodes[0].Addr))
	}
	eventually(t, "the nodes to agree", func() bool { return clustertest.Agreed(nodes...) })
	return nodes
}

// scripted is a cluster of two nodes whose replies a test decides. Keys tagged {b} are on the first
// node, those tagged {a} on the second. Unless the script says otherwise, GET returns its key.
type scripted struct {
	addrs [2]string
	// release lets the commands go on whose key ends in "slow".
	release func()
	gate    chan struct{}
	script  func(node int, line string) (reply string)
}

// hangUp is the reply of a script that closes the connection.
const hangUp = "hang up"

func startScripted(t *testing.T, script func(node int, line string) string) *scripted {
	s := &scripted{gate: make(chan struct{}), script: script}
	s.release = sync.OnceFunc(func() { close(s.gate) })
	t.Cleanup(s.release)
	for i := range s.addrs {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		t.Cleanup(func() { ln.Close() })
		s.addrs[i] = ln.Addr().String()
		defer func() { go s.accept(i, ln) }() // ends with the listener
	}
	return s
}

func (s *scripted) accept(node int, ln net.Listener) {
	for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
		go s.serve(node, c) // ends with the proxy
	}
}

func (s *scripted) serve(node int, c net.Conn) {
	defer c.Close()
	var parser resp.ReplyParser
	var in []byte
	for buf := make([]byte, 16<<10); ; {
		if v, n, _ := parser.Next(in, nil); n > 0 {
			reply := s.reply(node, texts(v))
			in = in[n:]
			if reply == hangUp {
				return
			}
			c.Write([]byte(reply + "\r\n"))
			continue
		}
		n, err := c.Read(buf)
		in = append(in, buf[:n]...)
		if err != nil {
			return
		}
	}
}

func (s *scripted) reply(node int, args []string) string {
	if len(args) > 1 && strings.HasSuffix(args[1], "slow") {
		<-s.gate
	}
	if s.script != nil {
		if reply := s.script(node, strings.Join(args, " ")); reply != "" {
			return reply
		}
	}
	switch args[0] {
	case "CLUSTER":
		reply := "*2"
		for i, addr := range s.addrs {
			reply += fmt.Sprintf("\r\n*3\r\n:%d\r\n:%d\r\n*2\r\n+127.0.0.1\r\n:%s", i*8192, i*8192+8191, strings.TrimPrefix(addr, "127.0.0.1:"))
		}
		return reply
	case "GET":
		return "+" + args[1]
	case "HELLO", "RING":
		return "-ERR unknown command"
	}
	return "+OK"
}
