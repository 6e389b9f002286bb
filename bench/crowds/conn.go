package main

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// patience is how long a client waits for replies, counted from its latest request. So a client that a
// server leaves hanging fails by itself, and the trial goes on.
const patience = time.Minute

// conn is a client. After its first failure it does nothing.
type conn struct {
	socket  net.Conn
	replies *bufio.Reader
	err     error
}

func encode(args ...string) []byte { return resp.AppendCommandStrings(nil, args...) }

// dial connects. With TLS, the first command makes the handshake.
func (c *conn) dial(addr string, secure bool) {
	c.socket, c.err = net.DialTimeout("tcp", addr, patience)
	if c.err != nil {
		return
	}

	if secure {
		// The certificate is the run's own. All servers have this curve, so all do the same work.
		c.socket = tls.Client(c.socket, &tls.Config{
			InsecureSkipVerify:          true,
			CurvePreferences:            []tls.CurveID{tls.X25519},
			DynamicRecordSizingDisabled: true,
		})
	}
	c.replies = bufio.NewReader(c.socket)
}

func (c *conn) close() {
	if c.socket != nil {
		_ = c.socket.Close()
	}
}

func (c *conn) send(commands []byte) {
	if c.err == nil {
		c.err = c.socket.SetDeadline(time.Now().Add(patience))
	}
	if c.err == nil {
		_, c.err = c.socket.Write(commands)
	}
}

// receive skips replies and the pushes between them, and returns the last number in them. An error
// among them is a failure.
func (c *conn) receive(replies int) (n int64) {
	for ; replies > 0 && c.err == nil; replies-- {
		var line []byte
		line, c.err = c.replies.ReadSlice('\n')
		if c.err != nil {
			break
		}

		n, _ = resp.ParseInt(line[1:max(len(line)-2, 1)])
		switch kind := line[0]; {
		case kind == '-':
			c.err = fmt.Errorf("the server answers %q", line)
		case n < 0:
		case kind == '*':
			replies += int(n)
		case kind == '%':
			replies += 2 * int(n)
		case kind == '>':
			replies += int(n) + 1
		case kind == '$':
			_, c.err = c.replies.Discard(int(n) + 2)
		}
	}
	return n
}

func (c *conn) do(args ...string) int64 {
	c.send(encode(args...))
	return c.receive(1)
}
