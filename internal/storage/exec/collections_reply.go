package exec

import (
	"math"
	"strconv"

	"github.com/ringcache/ringcache/internal/lib/glob"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// This file has the replies of many elements, and the commands that hashes, sets and sorted sets
// have in common.

const (
	errPositive      = "ERR value is out of range, must be positive"
	errNegatable     = "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
	errOutOfRange    = "ERR value is out of range"
	errNumKeysAbove0 = "ERR numkeys should be greater than 0"
	errCountAbove0   = "ERR count should be greater than 0"
	errNoValues      = "ERR NOVALUES option can only be used in HSCAN"
)

// layout says how a reply shows elements.
type layout uint8

const (
	withName layout = 1 << iota
	withValue
	withScore
	paired // each element is an array of two
	asSet
	asMap
)

// pairs is the layout in which RESP3 has pairs and RESP2 a flat array.
func (c *Call) pairs(second layout) layout {
	if c.W.Proto == 3 {
		return withName | second | paired
	}
	return withName | second
}

// writeHeader begins a reply of n elements.
func writeHeader(w *resp.Writer, l layout, n int) {
	switch {
	case l&asSet != 0:
		w.Set(n)
	case l&asMap != 0:
		w.Map(n)
	case l == withName|withValue, l == withName|withScore:
		w.Array(2 * n)
	default:
		w.Array(n)
	}
}

// writeElement appends an element, and reports whether the reply is still within its limit.
func (c *Call) writeElement(e *collection.Element, l layout) bool {
	w := c.W
	start := len(w.Buf)
	if l&paired != 0 {
		w.Array(2)
	}
	switch l & (withName | withValue | withScore) {
	case withName:
		c.part(e, e.Member)
	case withValue:
		c.part(e, e.Value)
	case withName | withValue:
		c.bulk(e.Member)
		c.part(e, e.Value)
	default:
		c.bulk(e.Member)
		writeScore(w, e.Score)
	}
	return c.within(start)
}

// maxGuessed is up to which size a reply gets the room that it can take at most. Beyond it a second
// walk is cheaper than the entries that would be evicted for nothing.
const maxGuessed = 8 << 20

// beginReply writes the header for n elements of v. It reports false if the command was deferred
// until there is room for a large reply.
func (c *Call) beginReply(v *view, l layout, n int) bool {
	if !c.mayTake(n) {
		return false
	}
	v.NamesOnly = l&withValue == 0
	c.answerFrom(v)
	if v.Paged() && n > v.Len()/2 && !(v.NamesOnly && v.Kind() == collection.Hash) {
		size := v.pages.Size() + n*resp.BulkOverhead
		if l&withScore != 0 {
			size += n * scoreText
		}
		if c.W.Limit > 0 {
			size = min(size, c.W.Limit)
		}
		if size > resp.LargeReply && size <= maxGuessed && !c.reserve(need{reply: c.replyBytes() + size}) {
			return false
		}
	}
	writeHeader(c.W, l, n)
	return true
}

// writeRange answers with n elements from a rank on, and reports whether it could.
func (c *Call) writeRange(v *view, from, n int, backwards bool, l layout) bool {
	if !c.beginReply(v, l, n) {
		return false
	}
	if backwards || !c.writePacked(v, from, n, l) {
		v.Range(from, n, backwards, func(e *collection.Element) bool { return c.writeElement(e, l) })
	}
	return c.complete()
}

// writePacked appends n elements from a rank on at once, and reports false if they are not that simple or few.
func (c *Call) writePacked(v *view, from, n int, l layout) (ok bool) {
	if l&(withScore|paired) != 0 {
		return false
	}
	if v.Kind() == collection.List {
		l = withValue
	}

	c.W.Buf, ok = v.AppendBulks(c.W.Buf, from, n, l&withName != 0, l&withValue != 0, c.work.mark+sketchFrom)
	return ok
}

// everything is HGETALL, HKEYS, HVALS and SMEMBERS.
func everything(typ engine.Type, l layout) handler {
	return func(c *Call) {
		if v := c.read(c.Args[1], typ); v != nil && c.beginReply(v, l, v.Len()) {
			if !c.writePacked(v, 0, v.Len(), l) {
				v.Each(func(e *collection.Element) bool { return c.writeElement(e, l) })
			}
			c.complete()
		}
	}
}

// storeBag replaces a key by the bag of the workspace, and answers with its size.
func (c *Call) storeBag(key []byte, typ engine.Type) {
	b := &c.work.bag
	v := c.work.blank(c.Tx, key, typ, 0)
	v.Prepared = true
	if !c.fill(v, b.n, b.all) {
		return
	}
	if b.n > 0 {
		c.Tx.Announce(engine.Operation(c.Cmd.Name), key)
	}
	c.W.Int(int64(b.n))
}

// atLeast parses an integer, and answers with text if it is none or below least.
func (c *Call) atLeast(arg []byte, least int64, text string) (int, bool) {
	n, ok := resp.ParseInt(arg)
	if !ok || n < least {
		c.W.Error(text)
		return 0, false
	}
	return int(min(n, math.MaxInt)), true
}

// popCount reads the optional count of a command that pops; -1 if there is none.
func (c *Call) popCount() (int, bool) {
	switch len(c.Args) {
	case 2:
		return -1, true
	case 3:
		return c.atLeast(c.Args[2], 0, errPositive)
	}
	c.W.Error(errSyntax)
	return 0, false
}

// popSource is the first part of LMPOP and ZMPOP: numkeys key [key ...] first | last [COUNT count].
// It returns the first collection that exists, or nil when it has answered.
func (c *Call) popSource(typ engine.Type, first, last string) (v *view, count int, fromLast bool) {
	keys, ok := c.atLeast(c.Args[1], 1, errNumKeysAbove0)
	if !ok {
		return nil, 0, false
	}
	rest := c.Args[2+min(keys, len(c.Args)-2):]
	if len(rest) == 0 || !is(rest[0], first) && !is(rest[0], last) || len(rest) == 2 || len(rest) > 2 && !is(rest[1], "COUNT") {
		c.W.Error(errSyntax)
		return nil, 0, false
	}
	count = 1
	if len(rest) > 2 {
		count, ok = c.atLeast(rest[2], 1, errCountAbove0)
	}
	if ok && len(rest) > 3 {
		c.W.Error(errSyntax)
		return nil, 0, false
	}
	for i := 0; ok && i < keys; i++ {
		v = c.edit(c.Args[2+i], typ)
		if v == nil || v.Len() > 0 {
			return v, count, is(rest[0], last)
		}
		c.work.used--
	}
	if ok {
		c.W.NullArray()
	}
	return nil, 0, false
}

// pop answers with up to count elements from an end of a list or sorted set, and removes them.
func (c *Call) pop(v *view, count int, fromLast bool, l layout, op engine.Operation) {
	from, n := 0, min(count, v.Len())
	if fromLast {
		from = v.Len() - n
	}
	if c.mayTake(n*searchSteps) && c.writeRange(v, from, n, fromLast, l) {
		c.removeRange(v, from, n, op)
	}
}

// random is HRANDFIELD, SRANDMEMBER and ZRANDMEMBER: key [count [option]]. The option adds second
// to each element. With a negative count, elements may repeat.
func random(typ engine.Type, option string, second layout) handler {
	return func(c *Call) {
		if len(c.Args) == 2 {
			c.randomElement(typ)
			return
		}
		if len(c.Args) > 3 && option == "" {
			c.W.Error(errSyntax)
			return
		}
		count, ok := c.integerIn(c.Args[2], -math.MaxInt64, math.MaxInt64, errNegatable)
		switch {
		case !ok:
		case len(c.Args) == 3:
			c.randomElements(typ, count, withName)
		case len(c.Args) > 4 || !is(c.Args[3], option):
			c.W.Error(errSyntax)
		case max(count, -count) > math.MaxInt64/2:
			c.W.Error(errOutOfRange)
		default:
			c.randomElements(typ, count, c.pairs(second))
		}
	}
}

func (c *Call) randomElement(typ engine.Type) {
	switch v := c.read(c.Args[1], typ); {
	case v == nil:
	case v.Len() == 0:
		c.W.Null()
	default:
		v.NamesOnly = true
		v.Dice = c.Attempts.dice()
		c.bulk(v.Random().Member)
	}
}

// maxDraws bounds the elements of a reply that may repeat them.
const maxDraws = 1 << 20

const errDraws = replycode.TooLarge + " a negative count may be -1048576 at most; draw in several calls"

func (c *Call) randomElements(typ engine.Type, count int64, l layout) {
	v := c.read(c.Args[1], typ)
	if v == nil {
		return
	}
	v.NamesOnly = l&withValue == 0
	v.Dice = c.Attempts.dice()
	c.answerFrom(v)
	switch {
	case count == 0 || v.Len() == 0:
		c.W.Array(0)
	case !c.mayTake(searchSteps * int(min(max(min(count, int64(v.Len())), -count), maxDraws))):
	case count > 0:
		n := int(min(count, int64(v.Len())))
		writeHeader(c.W, l, n)
		v.Sample(n, func(e *collection.Element) bool { return c.writeDrawn(e, l) })
		c.completeDraws(n)
	case -count > maxDraws:
		c.W.Error(errDraws)
	default:
		writeHeader(c.W, l, int(-count))
		c.draw(v, int(-count), l)
	}
}

// draw completes a reply of n random elements.
func (c *Call) draw(v *view, n int, l layout) {
	if v.Expired() <= v.Len() && (n <= v.Len() || v.Paged() && v.pages.Size() > resp.LargeReply/8) {
		for i := 0; i < n && c.writeDrawn(v.Random(), l); i++ {
		}
		c.completeDraws(n)
		return
	}
	// There are more draws than a few elements, or most draws would miss: each is written once and copied.
	w, work := c.W, c.work
	once := resp.Writer{Buf: work.text[:0], Proto: w.Proto}
	c.W, work.ends = &once, append(work.ends[:0], 0)
	smallest := math.MaxInt
	v.Each(func(e *collection.Element) bool {
		c.writeDrawn(e, l)
		smallest = min(smallest, len(once.Buf)-work.ends[len(work.ends)-1])
		work.ends = append(work.ends, len(once.Buf))
		return true
	})
	c.W, work.text = w, once.Buf
	if w.Limit > 0 && smallest > w.Limit/n { // so it is not built first
		aboveLimit(w, work.mark)
		return
	}
	for range n {
		i := v.Roll(len(work.ends) - 1)
		if element := work.text[work.ends[i]:work.ends[i+1]]; c.takes(len(element)) {
			w.Raw(element)
		}
		if c.over() {
			break
		}
	}
	c.completeDraws(n)
}

// elementScan are the options of HSCAN, SSCAN and ZSCAN.
type elementScan struct {
	count    int64
	pattern  []byte
	noValues bool
}

func (o *elementScan) parse(c *Call, typ engine.Type) (ok bool) {
	for i := 3; i < len(c.Args); i++ {
		switch a, more := c.Args[i], i+1 < len(c.Args); {
		case is(a, "COUNT") && more:
			i++
			o.count, ok = c.integerIn(c.Args[i], 1, math.MaxInt64, errSyntax)
			if !ok {
				return false
			}
		case is(a, "MATCH") && more:
			i++
			o.pattern = c.Args[i]
		case is(a, "NOVALUES") && typ == engine.TypeHash:
			o.noValues = true
		case is(a, "NOVALUES"):
			c.W.Error(errNoValues)
			return false
		default:
			c.W.Error(errSyntax)
			return false
		}
	}
	return true
}

// scanElements is HSCAN, SSCAN and ZSCAN: key cursor [MATCH pattern] [COUNT count] [NOVALUES]
func scanElements(typ engine.Type) handler {
	return func(c *Call) {
		cursor, ok := parseCursor(c.Args[2])
		if !ok {
			c.W.Error(errInvalidCursor)
			return
		}
		o := elementScan{count: defaultScanCount, pattern: []byte("*")}
		v := c.read(c.Args[1], typ)
		if v == nil || v.Len() > 0 && !o.parse(c, typ) {
			return
		}
		w, mark, n, pat := c.W, c.work.mark, 0, glob.New(o.pattern)
		v.NamesOnly = o.noValues
		c.answerFrom(v)
		var digits [32]byte
		next := v.Scan(cursor, int(min(o.count, maxScanCount)), func(e *collection.Element) bool {
			if c.over() || !pat.Match(e.Member) {
				return true
			}
			start := len(w.Buf)
			c.bulk(e.Member)
			n++
			if typ == engine.TypeSortedSet {
				w.Bulk(appendScore(digits[:0], e.Score))
				n++
			} else if typ == engine.TypeHash && !o.noValues {
				c.part(e, e.Value)
				n++
			}
			c.within(start)
			return true
		})
		if !c.complete() || tooCostly(c, &pat, mark) {
			return
		}
		head := resp.Writer{Buf: c.work.text[:0], Proto: w.Proto}
		head.Array(2)
		head.Bulk(strconv.AppendUint(digits[:0], next, 10))
		head.Array(n)
		c.work.text = head.Buf
		w.Insert(mark, head.Buf)
	}
}
