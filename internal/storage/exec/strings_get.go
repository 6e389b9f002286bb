package exec

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// get: GET key
func get(c *Call) {
	writeString(c, c.Args[1])
}

// lookup is what a read of a string has found.
type lookup uint8

const (
	noValue lookup = iota
	hasValue
	otherType
	notWritten // see reserveString
)

// writeValue appends the value of a key, or null if it has no string.
func writeValue(c *Call, key []byte) lookup {
	// Get puts a large value together first, which would leave as much garbage as the reply is long.
	if cap(c.W.Buf) > resp.LargeReply {
		if n, ok := stringSize(c.Tx, key); ok && n >= smallValue && n <= c.Eng.MaxValue() && n+resp.BulkOverhead <= cap(c.W.Buf)-len(c.W.Buf) {
			copyValue(c, key, n)
			return hasValue
		}
	}
	var pages engine.Pages
	value, typ, ok := c.Tx.Value(key, &pages)
	switch {
	case !ok:
		c.W.Null()
		return noValue
	case typ != engine.TypeString:
		c.W.Null()
		return otherType
	case pages.Paged():
		if c.Cmd.ID != command.MGet && !c.reserveString(pages.Size()) {
			return notWritten
		}
		c.W.BulkHeader(pages.Size())
		c.W.Buf = append(pages.AppendString(c.W.Buf), '\r', '\n')
		return hasValue
	}
	c.W.Bulk(value)
	return hasValue
}

// writeString is writeValue that answers WRONGTYPE for a collection, which it reports as notWritten.
func writeString(c *Call, key []byte) lookup {
	mark := len(c.W.Buf)
	found := writeValue(c, key)
	if found == otherType {
		c.W.Buf = c.W.Buf[:mark]
		c.W.Error(errWrongType)
		return notWritten
	}
	return found
}

// stringSize is Txn.Size for which a collection is absent.
func stringSize(tx *engine.Txn, key []byte) (int, bool) {
	stat, ok := tx.Stat(key)
	if stat.Type != engine.TypeString {
		return 0, false
	}
	return stat.Size, ok
}

// copyValue appends a value of n bytes with a single copy.
func copyValue(c *Call, key []byte, n int) {
	c.W.BulkHeader(n)
	c.W.Buf = append(c.Tx.AppendValue(c.W.Buf, key), '\r', '\n')
}

// measureFrom is the size of a reply from which MGET measures the rest of it
// before it goes on. Smaller replies look each key up only once.
const measureFrom = 64 << 10

// smallValue is the size below which a second lookup costs more than the second
// copy that it may save.
const smallValue = 4 << 10

// mget: MGET key [key ...]
func mget(c *Call) {
	mark, keys, hits := len(c.W.Buf), c.Args[1:], 0
	c.W.Array(len(keys))
	for i, key := range keys {
		if len(c.W.Buf)-mark > measureFrom {
			if !mgetRest(c, mark, keys[i:]) {
				c.Tx.Uncount(hits, i-hits)
			}
			return
		}
		if writeValue(c, key) != noValue {
			hits++
		}
		if TooLong(c.W, mark) {
			return
		}
	}
}

// mgetRest completes a long reply in a buffer of its final size. It reports false
// if the command was deferred.
func mgetRest(c *Call, mark int, keys [][]byte) bool {
	w := c.W
	size := len(w.Buf) - mark + valuesSize(c.Tx, keys)
	if w.Limit > 0 && size > w.Limit {
		aboveLimit(w, mark)
		return true
	}
	if !w.Reserve(mark, size) {
		return false
	}
	small := size/len(keys) < smallValue
	for _, key := range keys {
		if small {
			writeValue(c, key)
		} else if n, ok := stringSize(c.Tx, key); ok {
			copyValue(c, key, n)
		} else {
			writeValue(c, key)
		}
	}
	return true
}

// valuesSize is what the values of keys take as bulk strings.
func valuesSize(tx *engine.Txn, keys [][]byte) (size int) {
	for _, key := range keys {
		n, _ := stringSize(tx, key)
		for size += n + len("$0\r\n\r\n"); n >= 10; n /= 10 {
			size++
		}
	}
	return size
}

// getDel: GETDEL key
func getDel(c *Call) {
	switch writeString(c, c.Args[1]) {
	case hasValue:
		c.remove(c.Args[1])
	case noValue:
		c.Tx.Outdate(c.Args[1])
	}
}

// getSet: GETSET key value
func getSet(c *Call) {
	mark := len(c.W.Buf)
	if writeString(c, c.Args[1]) != notWritten && c.putAt(mark, c.Args[1], c.Args[2], 0) {
		c.announceSet(c.Args[1], 0)
	}
}

// getEx: GETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST]
func getEx(c *Call) {
	var o setOptions
	if !o.parse(c, 2, forGetEx) {
		return
	}
	key := c.Args[1]
	it, ok := c.Tx.Get(key)
	if c.notString(it) {
		return
	}
	if !ok {
		c.W.Null()
		return
	}
	deadline, ok := o.deadline(c)
	if !ok || (it.Paged && !c.reserveString(it.Size)) {
		return
	}
	c.W.Bulk(it.Value)
	switch {
	case deadline != 0 && deadline <= c.Tx.Now():
		c.remove(key)
	case deadline != 0:
		c.setDeadline(key, deadline)
	case o.persist && it.Deadline != 0:
		c.setDeadline(key, 0)
	}
}

// strLen: STRLEN key
func strLen(c *Call) {
	var x engine.String
	if c.openString(&x, toRead) {
		c.W.Int(int64(x.Size))
	}
}
