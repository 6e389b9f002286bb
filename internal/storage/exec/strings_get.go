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
	notWritten // see reserveString and writeLongValue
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
	value, typ, long, ok := c.Tx.Value(key, &pages, resp.LargeReply)
	switch {
	case !ok:
		c.W.Null()
		return noValue
	case typ != engine.TypeString:
		c.W.Null()
		return otherType
	case long > 0:
		return writeLongValue(c, key, long, c.Cmd.ID == command.GetSet || c.Cmd.ID == command.Set)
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

// writeLongValue appends a value of n bytes once the connection has room for it, or many readers of one
// value would each hold a copy beyond the memory limit. MGET asks for its whole reply instead.
// stores says that the command goes on to take memory of the entries.
func writeLongValue(c *Call, key []byte, n int, stores bool) lookup {
	// Where nothing gives way, the room for the reply would be what the write lacks.
	if stores && c.Tx.MayRefuse() {
		c.W.Deferrable = false
	}

	if c.Cmd.ID == command.MGet && c.W.Deferrable {
		return notWritten
	}
	if !c.W.Prefer(len(c.W.Buf), n+resp.BulkOverhead) {
		return notWritten
	}

	copyValue(c, key, n)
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
			if !mgetRest(c, mark, keys[i:], false) {
				c.Tx.Uncount(hits, i-hits)
			}
			return
		}
		found := writeValue(c, key)
		if found == notWritten {
			if !mgetRest(c, mark, keys[i:], i == len(keys)-1) {
				c.Tx.Uncount(hits, i-hits)
			}
			return
		}
		if found != noValue {
			hits++
		}
		if TooLong(c.W, mark) {
			return
		}
	}
}

// mgetRest completes a long reply in a buffer of its final size. It reports false
// if the command was deferred. A reply that is about one value is no more refused than that of GET.
func mgetRest(c *Call, mark int, keys [][]byte, oneValue bool) bool {
	w := c.W
	size := len(w.Buf) - mark + valuesSize(c.Tx, keys)
	if w.Limit > 0 && size > w.Limit {
		aboveLimit(w, mark)
		return true
	}
	if (oneValue && !w.Prefer(mark, size)) || !w.Reserve(mark, size) {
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
	mark := len(c.W.Buf)
	if stat, long := c.longString(key); long { // Get would put a second copy together
		deadline, ok := o.deadline(c)
		persist := o.persist && stat.Deadline != 0
		if ok && writeLongValue(c, key, stat.Size, deadline != 0 || persist) == hasValue {
			c.expireAfterRead(mark, key, deadline, persist)
		}
		return
	}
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
	c.expireAfterRead(mark, key, deadline, o.persist && it.Deadline != 0)
}

// expireAfterRead is the effect of GETEX, whose reply begins at mark. A deadline of 0 is none.
func (c *Call) expireAfterRead(mark int, key []byte, deadline int64, persist bool) {
	switch {
	case deadline != 0 && deadline <= c.Tx.Now():
		c.remove(key)
	case deadline != 0:
		c.setDeadline(mark, key, deadline)
	case persist:
		c.setDeadline(mark, key, 0)
	}
}

// longString reports whether a key has a value for writeLongValue.
func (c *Call) longString(key []byte) (stat engine.Stat, long bool) {
	if c.Eng.MaxValue() <= resp.LargeReply {
		return stat, false
	}

	stat, found := c.Tx.Stat(key)
	return stat, found && stat.Type == engine.TypeString && stat.Size > resp.LargeReply && stat.Size <= c.Eng.MaxValue()
}

// strLen: STRLEN key
func strLen(c *Call) {
	var x engine.String
	if c.openString(&x, toRead) {
		c.W.Int(int64(x.Size))
	}
}
