package compat

import (
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// rawConn speaks RESP without any client library in between, so that replies
// are compared as they are sent.
type rawConn struct {
	net.Conn
	chunk  []byte
	parser resp.ReplyParser
	buf    []byte
}

func dialRaw(addr string) (*rawConn, error) {
	c, err := net.DialTimeout("tcp", addr, 30*time.Second)
	if err != nil {
		return nil, err
	}
	return &rawConn{Conn: c, chunk: make([]byte, 16<<10)}, nil
}

func (c *rawConn) send(cmds [][]string) error {
	var out []byte
	for _, args := range cmds {
		out = resp.AppendCommandStrings(out, args...)
	}
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	_, err := c.Write(out)
	return err
}

func (c *rawConn) receive() (resp.Value, error) {
	for {
		v, n, err := c.parser.Next(c.buf, nil)
		if err != nil {
			return v, err
		}
		if n > 0 {
			v = v.Clone()
			c.buf = c.buf[n:]
			return v, nil
		}
		m, err := c.Read(c.chunk)
		if err != nil {
			return v, err
		}
		c.buf = append(c.buf, c.chunk[:m]...)
	}
}

func (c *rawConn) do(args []string) (string, error) {
	if err := c.send([][]string{args}); err != nil {
		return "", err
	}
	v, err := c.receive()
	return show(v), err
}

// show prints a reply with its RESP type, so that a bulk "1" differs from an
// integer 1 and from a simple string.
func show(v resp.Value) string {
	switch v.Kind {
	case resp.Null:
		return "(nil)"
	case resp.SimpleString:
		return "+" + string(v.Str)
	case resp.Error:
		return "-" + string(v.Str)
	case resp.Integer:
		return ":" + v.Text()
	case resp.Array, resp.Map, resp.Set, resp.Push:
		parts := make([]string, len(v.Elems))
		for i, e := range v.Elems {
			parts[i] = show(e)
		}
		return v.Kind.String() + "[" + strings.Join(parts, " ") + "]"
	}
	return v.Kind.String() + " " + strconv.Quote(v.Text())
}

// talk is a connection of a test that sends commands as lines of words.
type talk struct {
	*rawConn
	t *testing.T
}

func talkTo(t *testing.T, addr string) talk {
	t.Helper()
	c, err := dialRaw(addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return talk{c, t}
}

// say sends the lines at once and returns the last reply.
func (c talk) say(lines ...string) (last string) {
	c.t.Helper()
	var cmds [][]string
	for _, line := range lines {
		cmds = append(cmds, strings.Fields(line))
	}
	if err := c.send(cmds); err != nil {
		c.t.Error(err)
	}
	for range lines {
		last = c.next()
	}
	return last
}

func (c talk) next() string {
	v, err := c.receive()
	if err != nil {
		return err.Error()
	}
	return show(v)
}

// want checks that the last reply contains a text.
func (c talk) want(text string, lines ...string) {
	c.t.Helper()
	if got := c.say(lines...); !strings.Contains(got, text) {
		c.t.Errorf("%.60q: got %.300s, want %.300s", lines[max(0, len(lines)-5):], got, text)
	}
}

func standalone(t *testing.T, o ringcache.Options) *ringcache.Node {
	t.Helper()
	o.Addr, o.Standalone = "127.0.0.1:0", true
	n, err := ringcache.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

func poll(t *testing.T, what string, done func() bool) {
	t.Helper()
	deadline := time.After(time.Minute)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !done() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("never: %s", what)
		}
	}
}
