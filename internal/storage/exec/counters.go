package exec

import (
	"math"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// incr: INCR key
func incr(c *Call) { c.add(1) }

// decr: DECR key
func decr(c *Call) { c.add(-1) }

// incrBy: INCRBY key increment
func incrBy(c *Call) {
	if by, ok := c.integer(c.Args[2]); ok {
		c.add(by)
	}
}

// decrBy: DECRBY key decrement
func decrBy(c *Call) {
	if by, ok := c.integerIn(c.Args[2], -math.MaxInt64, math.MaxInt64, errDecrOverflow); ok {
		c.add(-by)
	}
}

// add adds to the integer at the key, an absent key counting as 0, and keeps
// the deadline.
func (c *Call) add(by int64) {
	key := c.Args[1]
	var entry engine.Pages
	old, found := c.Tx.Find(&entry, key, false)
	if entry.Type() != engine.TypeString {
		c.W.Error(errWrongType)
		return
	}
	if entry.Paged() && entry.Size() <= len("-9223372036854775808") {
		old = entry.AppendString(nil)
	}
	n, ok := resp.ParseInt(old)
	if found && !ok {
		c.W.Error(errNotInteger)
		return
	}
	if by > 0 && n > math.MaxInt64-by || by < 0 && n < math.MinInt64-by {
		c.W.Error(errOverflow)
		return
	}
	n += by
	var room [20]byte
	value := strconv.AppendInt(room[:0], n, 10)
	if len(value) > c.Eng.MaxValue() {
		c.entryTooLarge(key, value)
		return
	}
	if c.stored(entry.Store(engine.TypeString, value), len(c.W.Buf), key, value) {
		c.Tx.Announce(opIncrBy, key)
		c.W.Buf = append(append(append(c.W.Buf, ':'), value...), '\r', '\n')
	}
}

// incrByFloat: INCRBYFLOAT key increment
func incrByFloat(c *Call) {
	key := c.Args[1]
	it, found := c.Tx.Peek(key)
	if c.notString(it) {
		return
	}
	old, isNumber := parseExtended(it.Value)
	by, ok := parseExtended(c.Args[2])
	if !ok || found && !isNumber {
		c.W.Error(errNotFloat)
		return
	}
	sum, ok := old.add(by)
	if !ok {
		c.W.Error(errNaN)
		return
	}
	value := sum.append(nil)
	if c.put(key, value, it.Deadline) {
		c.Tx.Announce(opIncrByFloat, key)
		c.W.Bulk(value)
	}
}
