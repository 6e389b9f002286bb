// Package loadconn is the RESP client of the benchmarks. It starts no goroutine, and reads replies
// without allocating, so that it takes little from the server that it measures.
package loadconn

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"net"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// patience is how long a client waits for replies, counted from its latest request.
const patience = time.Minute

const usualBuffer = 64 << 10

// Conn is a connection with a pipeline, for one goroutine. While Err is set it does nothing, so that
// callers check once for many requests.
type Conn struct {
	Out []byte // encoded requests, which go out before the next reply is read
	Err error  // the first failure, which may be that of the dial

	socket net.Conn
	in     *bufio.Reader
	value  []byte
}

// Dial connects.
func Dial(addr string) *Conn { return DialWith(addr, usualBuffer, nil) }

// DialWith connects with a read buffer of so many bytes. With TLS, the first request makes the handshake.
func DialWith(addr string, buffer int, secure *tls.Config) *Conn {
	c := &Conn{in: bufio.NewReaderSize(nil, buffer)}
	c.redial(addr, secure)

	return c
}

// redial replaces the connection, and keeps the buffers.
func (c *Conn) redial(addr string, secure *tls.Config) {
	c.Close()
	c.socket, c.Err = net.DialTimeout("tcp", addr, patience)
	if c.Err != nil {
		return
	}

	if secure != nil {
		c.socket = tls.Client(c.socket, secure)
	}
	c.in.Reset(c.socket)
}

// Close ends the connection, if there is one.
func (c *Conn) Close() {
	if c.socket != nil {
		_ = c.socket.Close()
	}
}

// Fail keeps err, unless there was an earlier failure.
func (c *Conn) Fail(err error) { c.Err = cmp.Or(c.Err, err) }

// Queue adds a command to Out.
func (c *Conn) Queue(args ...string) { c.Out = resp.AppendCommandStrings(c.Out, args...) }

// Flush sends Out.
func (c *Conn) Flush() {
	c.Send(c.Out)
	c.Out = c.Out[:0]
}

// Send writes encoded requests at once, ahead of Out and without a copy.
func (c *Conn) Send(requests []byte) {
	if c.Err == nil && len(requests) > 0 {
		_ = c.socket.SetDeadline(time.Now().Add(patience)) // if this fails, so does the write
		_, c.Err = c.socket.Write(requests)
	}
}

// Ask sends one command whose reply is no array, and returns that as Reply does.
func (c *Conn) Ask(args ...string) string {
	c.Queue(args...)
	return string(c.Reply())
}

// Do sends one command, skips its reply, and returns the last number in that.
func (c *Conn) Do(args ...string) int64 {
	c.Queue(args...)
	return c.Skip(1).Last
}
