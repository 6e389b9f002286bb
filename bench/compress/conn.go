package main

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const ioTimeout = time.Minute

// conn is a connection with a pipeline. After its first error it does nothing, so that callers check
// once for many requests.
type conn struct {
	net.Conn
	in    *bufio.Reader
	out   []byte
	value []byte
	err   error
}

func dial(addr string) (*conn, error) {
	c, err := net.DialTimeout("tcp", addr, ioTimeout)
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, in: bufio.NewReaderSize(c, 64<<10)}, nil
}

// keyOf returns a key of 18 bytes.
func keyOf(number int) []byte {
	key := []byte("product:0000000000")
	workload.PutDigits(key, number)
	return key
}

// queue adds a command on one key to the pipeline.
func (c *conn) queue(command string, number int) {
	c.out = resp.AppendCommand(c.out, []byte(command), keyOf(number))
}

func (c *conn) queueSet(number int, value []byte) {
	c.out = resp.AppendCommand(c.out, []byte("SET"), keyOf(number), value)
}

func (c *conn) flush() {
	if c.err == nil && len(c.out) > 0 {
		_ = c.SetDeadline(time.Now().Add(ioTimeout))
		_, c.err = c.Write(c.out)
	}
	c.out = c.out[:0]
}

// reply sends the pipeline, and returns the next line or bulk string. That is nil for a miss, and
// valid until the next call.
func (c *conn) reply() []byte {
	c.flush()
	if c.err != nil {
		return nil
	}

	line, err := c.in.ReadSlice('\n')
	if err != nil || line[0] == '-' || bytes.Contains(line, []byte("ERROR")) {
		c.err = cmp.Or(err, fmt.Errorf("%v answered %q", c.RemoteAddr(), line))
		return nil
	}
	if line[0] != '$' {
		return bytes.TrimSpace(line)
	}

	size, _ := strconv.Atoi(string(bytes.TrimSpace(line[1:])))
	if size < 0 {
		return nil
	}
	c.value = slices.Grow(c.value[:0], size+2)[:size+2]
	_, c.err = io.ReadFull(c.in, c.value)
	return c.value[:size]
}

func (c *conn) skip(replies int) {
	for range replies {
		c.reply()
	}
}

// hit reads the reply to a GET. Any value but the one that was stored is an error.
func (c *conn) hit(stored []byte) bool {
	value := c.reply()
	if value != nil && c.err == nil && !bytes.Equal(value, stored) {
		c.err = fmt.Errorf("%v returned %.60q for %.60q", c.RemoteAddr(), value, stored)
	}
	return value != nil
}
