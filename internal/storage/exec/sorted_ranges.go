package exec

import (
	"bytes"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Every range of a sorted set is turned into ranks first. Counting, LIMIT, reading and removing
// then work alike for all of them.

const (
	errScoreRange   = "ERR min or max is not a float"
	errNameRange    = "ERR min or max not valid string range item"
	errLimitByRank  = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	errScoresByName = "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
)

// rangeBy says what the ends of a range are.
type rangeBy uint8

const (
	byOption rangeBy = iota // by rank, unless an option says otherwise
	byRank
	byScore
	byName
)

// rangeEnd is one end of a range.
type rangeEnd struct {
	rank     int64
	score    float64
	name     []byte
	excluded bool
	infinite byte // '-' or '+' for a name below or above all
}

func (e *rangeEnd) parse(c *Call, by rangeBy, arg []byte) (ok bool) {
	rest, excluded := bytes.CutPrefix(arg, []byte("("))
	e.excluded = excluded
	switch {
	case by == byRank:
		e.rank, ok = c.integer(arg)
		return ok
	case by == byScore:
		e.score, _, ok = parseDouble(bytes.TrimLeft(rest, " \t\n\v\f\r"))
		if !ok && len(rest) > 0 { // nothing counts as 0
			c.W.Error(errScoreRange)
			return false
		}
	case string(arg) == "-" || string(arg) == "+":
		e.infinite = arg[0]
	case excluded || bytes.HasPrefix(arg, []byte("[")):
		e.name = arg[1:]
	default:
		c.W.Error(errNameRange)
		return false
	}
	return true
}

// below counts the members that lie before the end, and on request at it.
func (e *rangeEnd) below(v *view, by rangeBy, orAt bool) int {
	switch {
	case by == byScore:
		return v.BelowScore(e.score, orAt)
	case e.infinite == '-':
		return 0
	case e.infinite == '+':
		return v.Len()
	}
	return v.BelowName(e.name, orAt)
}

// span is a range of a sorted set or list.
type span struct {
	by        rangeBy
	low, high rangeEnd
}

func (s *span) parse(c *Call, low, high []byte) bool {
	return s.low.parse(c, s.by, low) && s.high.parse(c, s.by, high)
}

// ranks returns the first rank in the range and the number of its elements.
func (s *span) ranks(v *view) (from, n int) {
	if s.by != byRank {
		from = s.low.below(v, s.by, s.low.excluded)
		return from, max(s.high.below(v, s.by, !s.high.excluded)-from, 0)
	}
	size, first, last := int64(v.Len()), s.low.rank, s.high.rank
	if first < 0 {
		first = max(first+size, 0)
	}
	if last < 0 {
		last += size
	}
	last = min(last, size-1)
	if first > last {
		return 0, 0
	}
	return int(first), int(last - first + 1)
}

// rangeOptions are the options of ZRANGE and its relatives.
type rangeOptions struct {
	span
	backwards     bool
	layout        layout
	offset, limit int64
}

func (o *rangeOptions) parse(c *Call, args [][]byte) bool {
	modern, ok := o.by == byOption, true
	for i := 2; i < len(args) && ok; i++ {
		switch a := args[i]; {
		case is(a, "WITHSCORES") && c.Cmd.ID != command.ZRangeStore:
			o.layout = c.pairs(withScore)
		case is(a, "LIMIT") && i+2 < len(args):
			o.offset, ok = c.integer(args[i+1])
			if ok {
				o.limit, ok = c.integer(args[i+2])
			}
			i += 2
		case is(a, "REV") && modern && !o.backwards:
			o.backwards = true
		case is(a, "BYSCORE") && o.by == byOption:
			o.by = byScore
		case is(a, "BYLEX") && o.by == byOption:
			o.by = byName
		default:
			c.W.Error(errSyntax)
			return false
		}
	}
	o.by = max(o.by, byRank)
	switch {
	case !ok:
	case o.by == byRank && o.limit != -1:
		c.W.Error(errLimitByRank)
	case o.by == byName && o.layout != withName:
		c.W.Error(errScoresByName)
	case o.by != byRank && o.backwards:
		return o.span.parse(c, args[1], args[0])
	default:
		return o.span.parse(c, args[0], args[1])
	}
	return false
}

// ranks is span.ranks with the direction and LIMIT.
func (o *rangeOptions) ranks(v *view) (from, n int) {
	from, all := o.span.ranks(v)
	switch {
	case o.by == byRank && o.backwards:
		return v.Len() - from - all, all
	case o.by == byRank:
		return from, all
	case o.offset < 0 || o.offset >= int64(all):
		return 0, 0
	}
	n = all - int(o.offset)
	if o.limit >= 0 {
		n = int(min(int64(n), o.limit))
	}
	if o.backwards {
		return from + all - int(o.offset) - n, n
	}
	return from + int(o.offset), n
}

// zrange is ZRANGE key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES], and the
// older commands whose names stand for these options.
func zrange(by rangeBy, backwards bool) handler {
	return func(c *Call) {
		o := rangeOptions{span: span{by: by}, backwards: backwards, layout: withName, limit: -1}
		if !o.parse(c, c.Args[2:]) {
			return
		}
		if v := c.read(c.Args[1], engine.TypeSortedSet); v != nil {
			from, n := o.ranks(v)
			c.writeRange(v, from, n, o.backwards, o.layout)
		}
	}
}

// zrangeStore: ZRANGESTORE destination source start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count]
func zrangeStore(c *Call) {
	o := rangeOptions{layout: withName, limit: -1}
	if !o.parse(c, c.Args[3:]) {
		return
	}
	if v := c.read(c.Args[2], engine.TypeSortedSet); v != nil {
		from, n := o.ranks(v)
		if !c.mayTake(n * searchSteps) {
			return
		}
		result := c.openBag(true)
		result.tallyFor(c.Eng, engine.TypeSortedSet)
		v.Range(from, n, false, result.add)
		if result.tooLarge() {
			c.W.Error(errResultSize)
		} else if work := result.need(false); c.admits(&result.tally, work) && c.reserveBag(need{work: work}) {
			c.storeBag(c.Args[1], engine.TypeSortedSet)
		}
	}
}

// zcount is ZCOUNT and ZLEXCOUNT: key min max
func zcount(by rangeBy) handler {
	return func(c *Call) {
		s := span{by: by}
		if !s.parse(c, c.Args[2], c.Args[3]) {
			return
		}
		if v := c.read(c.Args[1], engine.TypeSortedSet); v != nil {
			_, n := s.ranks(v)
			c.W.Int(int64(n))
		}
	}
}

// zremRange is ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX: key min max
func zremRange(by rangeBy) handler {
	return func(c *Call) {
		s := span{by: by}
		if !s.parse(c, c.Args[2], c.Args[3]) {
			return
		}
		v := c.edit(c.Args[1], engine.TypeSortedSet)
		if v == nil {
			return
		}
		from, n := s.ranks(v)
		if (n == v.Len() || c.mayTake(n*searchSteps)) && c.removeRange(v, from, n, engine.Operation(c.Cmd.Name)) {
			c.W.Int(int64(n))
		}
	}
}
