package exec

import (
	"bytes"
	"math"
	"strconv"

	"github.com/ringcache/ringcache/internal/lib/glob"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	defaultScanCount = 10
	// maxScanCount bounds the work of one SCAN; a greater COUNT is taken as
	// this one, which a hint allows.
	maxScanCount = 1 << 16
)

// scan: SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]
func scan(c *Call) {
	keys := c.keyspace()
	switch {
	case c.scripted: // it goes through all keys within its time limit, and no reply has to cross the network
		ScanBy(c, keys.ScanPages)
	case c.Single:
		ScanBy(c, keys.ScanShards)
	default: // a proxy may merge the pages of all members by their slots
		ScanBy(c, keys.Scan)
	}
}

// ScanBy executes SCAN with another walk than Engine.Scan.
func ScanBy(c *Call, walk func(cursor uint64, count int, fn func(key []byte, it engine.Item)) uint64) {
	cursor, ok := parseCursor(c.Args[1])
	if !ok {
		c.W.Error(errInvalidCursor)
		return
	}
	count, pattern, typeName := int64(defaultScanCount), []byte("*"), []byte(nil)
	for i := 2; i < len(c.Args); i += 2 {
		if i+1 >= len(c.Args) {
			c.W.Error(errSyntax)
			return
		}
		value := c.Args[i+1]
		switch {
		case is(c.Args[i], "COUNT"):
			if count, ok = c.integerIn(value, 1, math.MaxInt64, errSyntax); !ok {
				return
			}
		case is(c.Args[i], "MATCH"):
			pattern = value
		case is(c.Args[i], "TYPE"):
			typeName = append(make([]byte, 0, 8), bytes.ToLower(value[:min(len(value), 8)])...)
		default:
			c.W.Error(errSyntax)
			return
		}
	}
	mark, n, pat := len(c.W.Buf), 0, glob.New(pattern)
	next := walk(cursor, int(min(count, maxScanCount)), func(key []byte, it engine.Item) {
		c.walk.visited++
		if (typeName == nil || string(typeName) == typeNames[it.Type]) && !c.W.Over(mark) && pat.Match(key) {
			c.W.Bulk(key)
			n++
		}
	})
	if typeName == nil || string(typeName) == typeNames[engine.TypeString] {
		c.Eng.NoteListing(c.DB, pattern) // after the walk, during which further keys may have expired
	}
	if tooCostly(c, &pat, mark) || TooLong(c.W, mark) {
		return
	}
	var room [64]byte
	head := resp.Writer{Buf: room[:0], Proto: c.W.Proto}
	head.Array(2)
	var digits [20]byte
	head.Bulk(strconv.AppendUint(digits[:0], next, 10))
	head.Array(n)
	c.W.Insert(mark, head.Buf)
}

// parseCursor reads what C's strtoul reads: an optional sign, digits, and
// nothing for 0. A negative number wraps around.
func parseCursor(b []byte) (uint64, bool) {
	if len(b) == 0 {
		return 0, true
	}
	digits, negative := bytes.CutPrefix(b, []byte("-"))
	if !negative {
		digits = bytes.TrimPrefix(b, []byte("+"))
	}
	v, err := strconv.ParseUint(string(digits), 10, 64)
	if negative {
		v = -v
	}
	return v, err == nil
}

// keys: KEYS pattern
func keys(c *Call) {
	mark, n, pat := len(c.W.Buf), 0, glob.New(c.Args[1])
	rest := 0 // bytes of a large reply that were only measured, so that the server can make room for it
	over := func() bool { return c.W.Limit > 0 && len(c.W.Buf)-mark+rest > c.W.Limit }
	add := func(key []byte, _ engine.Item) {
		c.walk.visited++
		switch {
		case over() || !pat.Match(key):
		case c.W.Deferrable && len(c.W.Buf)-mark > resp.LargeReply:
			rest += len(key) + len("$\r\n\r\n") + len(strconv.Itoa(len(key)))
		default:
			c.W.Bulk(key)
			n++
		}
	}
	for next := c.keyspace().ScanPages(0, maxScanCount, add); next != 0 && !over(); {
		next = c.keyspace().Scan(next, maxScanCount, add)
	}
	c.Eng.NoteListing(c.DB, c.Args[1])
	size := len(c.W.Buf) - mark + rest
	switch {
	case tooCostly(c, &pat, mark):
		return
	case over():
		aboveLimit(c.W, mark)
		return
	case rest > 0:
		c.W.Reserve(mark, size+size/32) // it defers; keys may be added meanwhile
		return
	}
	var room [24]byte
	head := resp.Writer{Buf: room[:0], Proto: c.W.Proto}
	head.Array(n)
	c.W.Insert(mark, head.Buf)
}

// dbSize: DBSIZE
func dbSize(c *Call) { c.W.Int(c.keyspace().Len()) }

// randomKey: RANDOMKEY
func randomKey(c *Call) {
	mark := c.W.StartBulk()
	buf, ok := c.keyspace().RandomKey(c.W.Buf)
	if !ok {
		c.W.CutBulk(mark)
		c.W.Null()
		return
	}
	c.W.Buf = buf
	c.W.EndBulk(mark)
}

// flush: FLUSHALL [ASYNC | SYNC], FLUSHDB [ASYNC | SYNC]; always at once.
func flush(c *Call) {
	if !ValidFlush(c.Args) {
		c.W.Error(errSyntax)
		return
	}
	if c.Cmd.ID == command.FlushDB && c.Databases > 1 {
		c.keyspace().FlushDB()
	} else {
		c.keyspace().Flush()
	}
	c.W.Simple("OK")
}

// ValidFlush reports whether FLUSHALL or FLUSHDB will be executed with these arguments.
func ValidFlush(args [][]byte) bool {
	return len(args) == 1 || len(args) == 2 && (is(args[1], "ASYNC") || is(args[1], "SYNC"))
}

// serverTime: TIME. The clock counts milliseconds, so microseconds end in 000.
func serverTime(c *Call) {
	now := c.Attempts.time(c.Eng.Lead().ToWall(c.Eng.Now()))
	var room [20]byte
	c.W.Array(2)
	c.W.Bulk(strconv.AppendInt(room[:0], now/1000, 10))
	c.W.Bulk(strconv.AppendInt(room[:0], now%1000*1000, 10))
}

// tooCostly replaces the reply since mark by an error if the pattern gave up.
func tooCostly(c *Call, p *glob.Pattern, mark int) bool {
	if p.Exhausted() {
		c.W.Buf = c.W.Buf[:mark]
		tooLarge(c, "a pattern that backtracks this much", len(p.Text()), glob.MaxPattern, hintPattern)
	}
	return p.Exhausted()
}
