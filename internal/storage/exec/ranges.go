package exec

import (
	"math"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Values are composed in the free room of the reply buffer and cut off again
// before the reply is written, so that no other buffer is needed.

// appendValue: APPEND key value
func appendValue(c *Call) {
	key, tail := c.Args[1], c.Args[2]
	it, ok := c.Tx.Peek(key)
	if c.notString(it) {
		return
	}
	if ok && !fits(c, int64(len(it.Value))+int64(len(tail))) {
		return
	}
	mark := len(c.W.Buf)
	buf := append(append(c.W.Buf, it.Value...), tail...)
	c.setComposed(opAppend, key, buf, mark, it.Deadline)
}

// setComposed is storeComposed that answers the length of the value.
func (c *Call) setComposed(op engine.Operation, key, buf []byte, mark int, deadline int64) {
	if c.storeComposed(key, buf, mark, deadline) {
		c.Tx.Announce(op, key)
		c.W.Int(int64(len(buf) - mark))
	}
}

// setRange: SETRANGE key offset value. The gap is filled with zero bytes.
func setRange(c *Call) {
	offset, ok := c.integerIn(c.Args[2], 0, math.MaxInt64, errOffset)
	if !ok {
		return
	}
	key, part := c.Args[1], c.Args[3]
	it, _ := c.Tx.Peek(key)
	if c.notString(it) {
		return
	}
	if len(part) == 0 {
		c.W.Int(int64(len(it.Value)))
		return
	}
	// Compared without adding: offset may be the greatest integer.
	if offset > protoMaxBulkLen-int64(len(part)) {
		c.W.Error(errStringTooLong)
		return
	}
	end := int(offset) + len(part)
	size := max(end, len(it.Value))
	if !fits(c, int64(size)) {
		return
	}
	mark := len(c.W.Buf)
	buf := padded(c.W.Buf, it.Value, size)
	copy(buf[mark+int(offset):], part)
	c.setComposed(opSetRange, key, buf, mark, it.Deadline)
}

// getRange: GETRANGE key start end, SUBSTR key start end. Both ends count and
// may be negative, from the end.
func getRange(c *Call) {
	start, ok := c.integer(c.Args[2])
	if !ok {
		return
	}
	end, ok := c.integer(c.Args[3])
	if !ok {
		return
	}
	it, _ := c.Tx.Get(c.Args[1])
	if c.notString(it) {
		return
	}
	from, to := clampRange(start, end, int64(len(it.Value)))
	if start < 0 && end < 0 && start > end {
		to = from
	}
	c.W.Bulk(it.Value[from:to])
}

// clampRange turns inclusive indexes, negative from the end, into a range [from, to) within size.
func clampRange(start, end, size int64) (from, to int64) {
	if start < 0 {
		start = max(start+size, 0)
	}
	if end < 0 {
		end = max(end+size, 0)
	}
	end = min(end, size-1)
	if start > end {
		return 0, 0
	}
	return start, end + 1
}
