package proxy

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/transport/server"
)

// textConn is a client of memcached. In its requests and responses, ";" stands for a line end, and
// CAS for the last such value that it has seen.
type textConn struct {
	t *testing.T
	net.Conn
	in  *bufio.Reader
	cas string
}

func dialText(t *testing.T, addr string) *textConn {
	c, err := net.Dial("tcp", addr)
	check(t, err)
	t.Cleanup(func() { c.Close() })
	return &textConn{t, c, bufio.NewReader(c), "1"}
}

var (
	casValue = regexp.MustCompile(`^(VALUE \S+ \d+ \d+ |.* c)([1-9]\d*)`)
	// TTLs in these tests end in 999, and are compared without the last three digits.
	ttlDigits = regexp.MustCompile(`( t\d+)\d{3}\b`)
)

// do returns the responses up to that to a final version, or up to the end of the connection.
func (c *textConn) do(requests string) string {
	c.SetDeadline(time.Now().Add(patience))
	go fmt.Fprint(c, strings.NewReplacer(";", "\r\n", "CAS", c.cas).Replace(requests+";version;")) // ends with the deadline
	var lines []string
	for {
		line, err := c.in.ReadString('\n')
		if err != nil {
			lines = append(lines, err.Error())
		}
		if err != nil || strings.HasPrefix(line, "VERSION ") {
			return strings.Join(lines, ";")
		}
		if m := casValue.FindStringSubmatch(line); m != nil {
			c.cas, line = m[2], m[1]+"CAS"+line[len(m[0]):]
		}
		lines = append(lines, ttlDigits.ReplaceAllString(strings.TrimSuffix(line, "\r\n"), "${1}999"))
	}
}

func (c *textConn) want(requests, responses string) {
	c.t.Helper()
	if got := c.do(requests); got != responses {
		c.t.Errorf("%.300s\ngot  %.300s\nwant %.300s", requests, got, responses)
	}
}

func startMemcachedProxy(t *testing.T, o Options, upstream string) *Proxy {
	o.MemcachedAddr, o.Server.MaxValue = "127.0.0.1:0", 32<<20
	return startProxy(t, o, upstream)
}

func TestMemcachedAndRedisClientsShareKeys(t *testing.T) {
	transports(t, func(t *testing.T, o Options) {
		p := startMemcachedProxy(t, o, startRing(t, 1)[0].Addr)
		c, redis := dialText(t, p.MemcachedAddr()), dial(t, p.Addr())
		c.want("set n 0 1999 2;41;incr n 1;append n 0 0 1 noreply;0;gets n", "STORED;42;VALUE n 0 3 CAS;420;END")
		cas, _ := strconv.ParseUint(c.cas, 10, 64)
		digest, _ := strconv.ParseUint(redis.do("DIGEST n"), 16, 64)
		if cas != digest&^(1<<63) {
			t.Errorf("the CAS value is %x, the digest %x", cas, digest)
		}
		redis.want("GET n; SET n x KEEPTTL", "420; OK")
		c.want("cas n 0 0 1 CAS;y;mg n v t;md n I;mg n;mg n", "EXISTS;VA 1 t1999;x;HD;HD X W;HD Z X")
		c.want(numbered("set k%d 1 0 1 noreply;v;", 3000)+"get"+numbered(" k%d", 3000), numbered("VALUE k%d 1 1;v;", 3000)+"END")
		c.want("set n 0 0 300000;"+strings.Repeat("v", 300_000)+";get n", "SERVER_ERROR object too large for cache;END")
		if stats := c.do("stats"); !strings.Contains(stats, "STAT curr_items 3000;") {
			t.Error(stats)
		}
		c.want("delete k1;quit", "DELETED;EOF")
	})
}

func TestMemcachedClientsSignIn(t *testing.T) {
	t.Parallel()
	p := startMemcachedProxy(t, Options{Server: server.Options{Password: "secret", Users: []string{"app on >pw ~app:* +@all"}}}, startRing(t, 1)[0].Addr)
	c := dialText(t, p.MemcachedAddr())
	c.want("get a;set x 0 0 6;app no;set x 0 0 6;app pw;set app:1 0 0 1;v", "CLIENT_ERROR unauthenticated;CLIENT_ERROR authentication failure;STORED;STORED")
	if got := c.do("get other app:1;mg other v"); !regexp.MustCompile(`^VALUE app:1 0 1;v(;CLIENT_ERROR NOPERM[^;]*){2}$`).MatchString(got) {
		t.Error(got)
	}
}

func TestMemcachedRetrievalWithAFailedNode(t *testing.T) {
	t.Parallel()
	s := startScripted(t, func(node int, line string) string {
		return map[string]string{"GET {a}": hangUp, "GET {b}": "$1\r\nv"}[line]
	})
	p := startMemcachedProxy(t, Options{}, s.addrs[0])
	c := dialText(t, p.MemcachedAddr())
	if got := c.do("get {a} {b};get {b}"); !strings.HasPrefix(got, "VALUE {b} 0 1;v;SERVER_ERROR RCUNAVAILABLE") || strings.Count(got, "END") != 1 {
		t.Error(got)
	}
	p.miss.Store(true)
	c.want("get {a} {b}", "VALUE {b} 0 1;v;END")
}

// logLines passes on what is logged.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestBinaryClientFailsUnseen(t *testing.T) {
	t.Parallel()
	log := make(logLines, 100)
	options := Options{Server: server.Options{Password: "secret", Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))}}
	p := startMemcachedProxy(t, options, startRing(t, 1)[0].Addr)
	const get = "\x80\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01mine\x00\x00\x00\x00\x00\x00\x00\x00k"
	for range 3 {
		c := dialText(t, p.MemcachedAddr())
		fmt.Fprint(c, get)
		packet, err := io.ReadAll(c)
		check(t, err)
		text := packet[min(24, len(packet)):]
		header := fmt.Sprintf("\x81\x00\x00\x00\x00\x00\x00\x83\x00\x00\x00%cmine", len(text))
		if !strings.HasPrefix(string(packet), header) || !strings.Contains(string(text), "text or meta protocol") {
			t.Errorf("%q", packet)
		}
	}
	if n := p.metric("memcached_binary_refusals_total"); n != 3 || len(log) != 1 {
		t.Fatalf("%v refusals, %d lines in the log", n, len(log))
	}
	if line := <-log; !strings.Contains(line, "binary protocol") || !strings.Contains(line, "client=127.0.0.1:") {
		t.Error(line)
	}
}
