package exec

import (
	"math"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Whether a command that opens a string counts as a read of it.
const (
	toRead = true
	toEdit = false
)

// openString fills x for the command's key, which may be missing. It answers and reports false if
// that is a collection.
func (c *Call) openString(x *engine.String, counts bool) bool {
	c.Tx.FindString(x, c.Args[1], counts)
	if x.Type != engine.TypeString {
		c.W.Error(errWrongType)
	}
	return x.Type == engine.TypeString
}

// writeAt writes bytes into the string of the command's key, behind zeros if there is a gap. It
// reports false when it has answered why it cannot.
func (c *Call) writeAt(x *engine.String, data []byte, off int, op engine.Operation) bool {
	if !c.editString(x, int64(max(x.Size, off+len(data)))) {
		return false
	}

	x.WriteAt(data, off)
	if !c.stored(x.Commit(), len(c.W.Buf), c.Args[1], data) {
		return false
	}

	c.Tx.Announce(op, c.Args[1])
	return true
}

// appendValue: APPEND key value
func appendValue(c *Call) {
	var x engine.String
	if c.openString(&x, toEdit) && c.writeAt(&x, c.Args[2], x.Size, opAppend) {
		c.W.Int(int64(x.Size))
	}
}

// setRange: SETRANGE key offset value. The gap is filled with zero bytes.
func setRange(c *Call) {
	offset, ok := c.integerIn(c.Args[2], 0, math.MaxInt64, errOffset)
	if !ok {
		return
	}
	part := c.Args[3]
	var x engine.String
	if !c.openString(&x, toEdit) {
		return
	}
	if len(part) == 0 {
		c.W.Int(int64(x.Size))
		return
	}
	// Compared without adding: offset may be the greatest integer.
	if offset > protoMaxBulkLen-int64(len(part)) {
		c.W.Error(errStringTooLong)
		return
	}
	if c.writeAt(&x, part, int(offset), opSetRange) {
		c.W.Int(int64(x.Size))
	}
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
	var x engine.String
	if !c.openString(&x, toRead) {
		return
	}
	from, to := clampRange(start, end, int64(x.Size))
	if start < 0 && end < 0 && start > end {
		to = from
	}
	c.writeSubstring(&x, int(from), int(to))
}

// writeSubstring answers the bytes [from, to) of a string.
func (c *Call) writeSubstring(x *engine.String, from, to int) {
	var first []byte
	x.Each(from, to, func(piece []byte) bool {
		first = piece
		return false
	})
	if len(first) == to-from {
		c.W.Bulk(first)
		return
	}

	if !c.reserveString(to - from) {
		return
	}
	c.W.BulkHeader(to - from)
	c.W.Buf = append(x.AppendTo(c.W.Buf, from, to), '\r', '\n')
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
