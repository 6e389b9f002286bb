package main

import (
	"bytes"
	"fmt"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// conn makes requests for numbered keys.
type conn struct{ *loadconn.Conn }

func dial(addr string) *conn { return &conn{loadconn.Dial(addr)} }

// keyOf returns a key of 18 bytes.
func keyOf(number int) []byte {
	key := []byte("product:0000000000")
	workload.PutDigits(key, number)
	return key
}

// queue adds a command on one key to the pipeline.
func (c *conn) queue(command string, number int) {
	c.Out = resp.AppendCommand(c.Out, []byte(command), keyOf(number))
}

func (c *conn) queueSet(number int, value []byte) {
	c.Out = resp.AppendCommand(c.Out, []byte("SET"), keyOf(number), value)
}

// hit reads the reply to a GET. Any value but the one that was stored is an error.
func (c *conn) hit(stored []byte) bool {
	value := c.Reply()
	if value != nil && c.Err == nil && !bytes.Equal(value, stored) {
		c.Err = fmt.Errorf("the server returned %.60q for %.60q", value, stored)
	}
	return value != nil
}
