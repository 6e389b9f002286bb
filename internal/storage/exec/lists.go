package exec

import (
	"bytes"
	"math"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	opLInsert engine.Operation = "linsert"
	opLSet    engine.Operation = "lset"
	opLRem    engine.Operation = "lrem"
	opLTrim   engine.Operation = "ltrim"

	errIndex    = "ERR index out of range"
	errRankZero = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
		"or use negative to start from the end of the list"
	errCountNegative  = "ERR COUNT can't be negative"
	errMaxLenNegative = "ERR MAXLEN can't be negative"
)

// end is an end of a list.
type end struct {
	tail      bool
	push, pop engine.Operation
}

var (
	leftEnd  = end{false, "lpush", "lpop"}
	rightEnd = end{true, "rpush", "rpop"}
)

// rank returns the rank of the element at the end, in a list of n.
func (e end) rank(n int) int {
	if e.tail {
		return n - 1
	}
	return 0
}

// push is LPUSH, RPUSH, and with onlyExisting LPUSHX and RPUSHX: key element [element ...]
func push(at end, onlyExisting bool) handler {
	return func(c *Call) {
		v := c.edit(c.Args[1], engine.TypeList)
		if v == nil || !c.elementsFit(v.key, c.Args[2:]...) {
			return
		}
		if v.Len() > 0 || !onlyExisting {
			v.Push(c.Args[2:], at.tail)
		}
		if c.save(v, at.push) {
			c.W.Int(int64(v.Len()))
		}
	}
}

func (c *Call) writeItem(v *view, rank int) {
	c.answerFrom(v)
	e := v.At(rank)
	c.part(e, e.Member)
}

// popList is LPOP and RPOP: key [count]
func popList(at end) handler {
	return func(c *Call) {
		if len(c.Args) > 3 {
			WrongArity(c.W, c.Cmd.Name)
			return
		}
		count, ok := c.popCount()
		if !ok {
			return
		}
		switch v := c.edit(c.Args[1], engine.TypeList); {
		case v == nil:
		case v.Len() == 0 && count < 0:
			c.W.Null()
		case v.Len() == 0:
			c.W.NullArray()
		case count < 0:
			c.writeItem(v, at.rank(v.Len()))
			if c.complete() {
				c.removeRange(v, at.rank(v.Len()), 1, at.pop)
			}
		default:
			c.pop(v, count, at.tail, withName, at.pop)
		}
	}
}

// lmpop: LMPOP numkeys key [key ...] LEFT | RIGHT [COUNT count]
func lmpop(c *Call) {
	v, count, tail := c.popSource(engine.TypeList, "LEFT", "RIGHT")
	if v == nil {
		return
	}
	at := leftEnd
	if tail {
		at = rightEnd
	}
	c.W.Array(2)
	c.W.Bulk(v.key)
	c.pop(v, count, tail, withName, at.pop)
}

// lmove: LMOVE source destination LEFT | RIGHT LEFT | RIGHT, RPOPLPUSH source destination. It pushes
// first, because only that can fail.
func lmove(c *Call) {
	ends := [2]end{rightEnd, leftEnd}
	for i, word := range c.Args[3:] {
		switch {
		case is(word, "LEFT"):
			ends[i] = leftEnd
		case is(word, "RIGHT"):
			ends[i] = rightEnd
		default:
			c.W.Error(errSyntax)
			return
		}
	}
	from := c.edit(c.Args[1], engine.TypeList)
	if from == nil {
		return
	}
	if from.Len() == 0 {
		c.W.Null()
		return
	}
	c.writeItem(from, ends[0].rank(from.Len()))
	if !c.complete() {
		return
	}
	item, _ := bulkAt(c.W.Buf, c.work.mark)
	to := c.edit(c.Args[2], engine.TypeList)
	if to == nil {
		return
	}
	to.Insert(ends[1].rank(to.Len()+1), item)
	if !c.save(to, ends[1].push) {
		return
	}
	from = c.edit(c.Args[1], engine.TypeList) // it may have been evicted for the push
	if from.Len() > 0 {
		c.removeRange(from, ends[0].rank(from.Len()), 1, ends[0].pop)
	}
}

// lrange: LRANGE key start stop
func lrange(c *Call) {
	s := span{by: byRank}
	if !s.parse(c, c.Args[2], c.Args[3]) {
		return
	}
	if v := c.read(c.Args[1], engine.TypeList); v != nil {
		from, n := s.ranks(v)
		c.writeRange(v, from, n, false, withName)
	}
}

// ltrim: LTRIM key start stop
func ltrim(c *Call) {
	s := span{by: byRank}
	if !s.parse(c, c.Args[2], c.Args[3]) {
		return
	}
	v := c.edit(c.Args[1], engine.TypeList)
	if v == nil {
		return
	}
	c.W.Simple("OK")
	switch from, n := s.ranks(v); {
	case v.Len() == 0:
	case n == 0:
		v.drop(opLTrim)
	case n == v.Len():
		c.Tx.Announce(opLTrim, v.key)
	case c.mayTake(v.Len() - n):
		v.RemoveRange(from+n, v.Len()-from-n)
		v.RemoveRange(0, from)
		c.save(v, opLTrim)
	}
}

// index parses a position in a list, which may count from its end. The rank is -1 if the list has no such element.
func (c *Call) index(v *view, arg []byte) (rank int, ok bool) {
	n, ok := c.integer(arg)
	if n < 0 {
		n += int64(v.Len())
	}
	if n < 0 || n >= int64(v.Len()) {
		return -1, ok
	}
	return int(n), ok
}

// lindex: LINDEX key index
func lindex(c *Call) {
	v := c.read(c.Args[1], engine.TypeList)
	if v == nil {
		return
	}
	rank, ok := -1, true
	if v.Len() > 0 {
		rank, ok = c.index(v, c.Args[2])
	}
	switch {
	case !ok:
	case rank < 0:
		c.W.Null()
	default:
		c.writeItem(v, rank)
	}
}

// lset: LSET key index element
func lset(c *Call) {
	v := c.edit(c.Args[1], engine.TypeList)
	if v == nil {
		return
	}
	if v.Len() == 0 {
		c.W.Error(errNoSuchKey)
		return
	}
	switch rank, ok := c.index(v, c.Args[2]); {
	case !ok:
	case rank < 0:
		c.W.Error(errIndex)
	case c.elementsFit(v.key, c.Args[3]):
		v.Replace(rank, c.Args[3])
		if c.save(v, opLSet) {
			c.W.Simple("OK")
		}
	}
}

// matches visits the ranks of the items that equal one, among n from the head or the tail that follow those to skip.
func matches(v *view, item []byte, skip, n int, fromTail bool, visit func(rank int) bool) {
	if !fromTail {
		v.Search(item, skip, n, visit)
		return
	}

	rank := v.Len() - skip
	v.Range(rank-n, n, true, func(e *collection.Element) bool {
		rank--
		return !bytes.Equal(e.Member, item) || visit(rank)
	})
}

// linsert: LINSERT key BEFORE | AFTER pivot element
func linsert(c *Call) {
	after := is(c.Args[2], "AFTER")
	if !after && !is(c.Args[2], "BEFORE") {
		c.W.Error(errSyntax)
		return
	}
	v := c.edit(c.Args[1], engine.TypeList)
	if v == nil || !c.elementsFit(v.key, c.Args[4]) || !c.maySearch(v, c.Args[3], v.Len(), false, true) {
		return
	}
	pivot := -1
	matches(v, c.Args[3], 0, v.Len(), false, func(rank int) bool {
		pivot = rank
		return false
	})
	switch {
	case v.Len() == 0:
		c.W.Int(0)
		return
	case pivot < 0:
		c.W.Int(-1)
		return
	case after:
		pivot++
	}
	v.Insert(pivot, c.Args[4])
	if c.save(v, opLInsert) {
		c.W.Int(int64(v.Len()))
	}
}

// lrem: LREM key count element. A negative count begins at the tail, and 0 removes all.
func lrem(c *Call) {
	count, ok := c.integerIn(c.Args[2], -math.MaxInt64, math.MaxInt64, errNegatable)
	if !ok {
		return
	}
	v := c.edit(c.Args[1], engine.TypeList)
	if v == nil {
		return
	}
	removed, most, fromTail := 0, max(count, -count), count < 0
	if !c.maySearch(v, c.Args[3], v.Len(), fromTail, most == 1) {
		return
	}
	for passed, more := 0, true; more; { // passed counts the items that stay, from the end where it begins
		ranks := c.work.ends[:0]
		matches(v, c.Args[3], passed, v.Len()-passed, fromTail, func(rank int) bool {
			ranks = append(ranks, rank)
			return len(ranks) < removedAtOnce && int64(removed+len(ranks)) != most
		})
		c.work.ends, removed = ranks, removed+len(ranks)
		more = len(ranks) == removedAtOnce && int64(removed) != most
		if more && fromTail {
			passed = v.Len() - ranks[len(ranks)-1] - len(ranks)
		} else if more {
			passed = ranks[len(ranks)-1] + 1 - len(ranks)
		}
		for i, rank := range ranks {
			if !fromTail {
				rank -= i
			}
			v.RemoveRange(rank, 1)
		}
	}
	if c.save(v, opLRem) {
		c.W.Int(int64(removed))
	}
}

// removedAtOnce bounds the ranks that LREM keeps.
const removedAtOnce = 1024

// positionOptions are the options of LPOS.
type positionOptions struct {
	rank          int64
	count, maxLen int // count is -1 if it was not given
}

func (o *positionOptions) parse(c *Call) bool {
	ok := true
	for i := 3; i < len(c.Args) && ok; i += 2 {
		switch a, more := c.Args[i], i+1 < len(c.Args); {
		case is(a, "RANK") && more:
			o.rank, ok = c.integerIn(c.Args[i+1], -math.MaxInt64, math.MaxInt64, errNegatable)
			if ok && o.rank == 0 {
				c.W.Error(errRankZero)
				return false
			}
		case is(a, "COUNT") && more:
			o.count, ok = c.atLeast(c.Args[i+1], 0, errCountNegative)
		case is(a, "MAXLEN") && more:
			o.maxLen, ok = c.atLeast(c.Args[i+1], 0, errMaxLenNegative)
		default:
			c.W.Error(errSyntax)
			return false
		}
	}
	return ok
}

// lpos: LPOS key element [RANK rank] [COUNT count] [MAXLEN len]
func lpos(c *Call) {
	o := positionOptions{rank: 1, count: -1}
	if !o.parse(c) {
		return
	}
	v := c.read(c.Args[1], engine.TypeList)
	if v == nil {
		return
	}
	within, skip, n := v.Len(), max(o.rank, -o.rank)-1, 0
	if o.maxLen > 0 {
		within = min(within, o.maxLen)
	}
	if !c.maySearch(v, c.Args[2], within, o.rank < 0, skip == 0 && o.count < 0) {
		return
	}
	matches(v, c.Args[2], 0, within, o.rank < 0, func(rank int) bool {
		if skip > 0 {
			skip--
			return true
		}
		start := len(c.W.Buf)
		c.W.Int(int64(rank))
		n++
		return c.within(start) && o.count >= 0 && n != o.count
	})
	switch {
	case o.count < 0 && n == 0:
		c.W.Null()
	case o.count >= 0 && c.complete():
		head := resp.Writer{Buf: c.work.text[:0]}
		head.Array(n)
		c.W.Insert(c.work.mark, head.Buf)
	}
}
