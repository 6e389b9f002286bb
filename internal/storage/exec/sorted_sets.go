package exec

import (
	"math"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	opZAdd    engine.Operation = "zadd"
	opZIncr   engine.Operation = "zincr"
	opZRem    engine.Operation = "zrem"
	opZPopMin engine.Operation = "zpopmin"
	opZPopMax engine.Operation = "zpopmax"

	errAddXXNX  = "ERR XX and NX options at the same time are not compatible"
	errAddGTLT  = "ERR GT, LT, and/or NX options at the same time are not compatible"
	errAddIncr  = "ERR INCR option supports a single increment-element pair"
	errScoreNaN = "ERR resulting score is not a number (NaN)"
)

// addOptions are the options of ZADD.
type addOptions struct{ nx, xx, gt, lt, ch, incr bool }

// parse returns the scores and members, or nil when it has answered.
func (o *addOptions) parse(c *Call) [][]byte {
	pairs := c.Args[2:]
	for len(pairs) > 0 && o.set(pairs[0]) {
		pairs = pairs[1:]
	}
	switch {
	case len(pairs) == 0 || len(pairs)%2 != 0:
		c.W.Error(errSyntax)
	case o.nx && o.xx:
		c.W.Error(errAddXXNX)
	case o.nx && (o.gt || o.lt), o.gt && o.lt:
		c.W.Error(errAddGTLT)
	case o.incr && len(pairs) > 2:
		c.W.Error(errAddIncr)
	default:
		return pairs
	}
	return nil
}

// set reports whether a word is an option.
func (o *addOptions) set(word []byte) bool {
	switch {
	case is(word, "NX"):
		o.nx = true
	case is(word, "XX"):
		o.xx = true
	case is(word, "GT"):
		o.gt = true
	case is(word, "LT"):
		o.lt = true
	case is(word, "CH"):
		o.ch = true
	case is(word, "INCR"):
		o.incr = true
	default:
		return false
	}
	return true
}

// decide returns the score that a member is to get, and false if it is to stay as it is.
func (o *addOptions) decide(v *view, member []byte, score float64) (float64, bool) {
	if *o == (addOptions{ch: o.ch}) {
		return score, true
	}
	old := v.Get(member)
	if old == nil {
		return score, !o.xx
	}
	if o.incr {
		score += old.Score
	}
	return score, !o.nx && !(o.gt && score <= old.Score) && !(o.lt && score >= old.Score)
}

// zadd: ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...], ZINCRBY key increment member
func zadd(c *Call) {
	o := addOptions{incr: c.Cmd.ID == command.ZIncrBy}
	pairs := o.parse(c)
	if pairs == nil {
		return
	}
	for i := 0; i < len(pairs); i += 2 {
		if _, ok := c.score(pairs[i], errNotFloat); !ok {
			return
		}
	}
	v := c.edit(c.Args[1], engine.TypeSortedSet)
	if v == nil || !c.elementsFit(v.key, pairs...) {
		return
	}
	if o.incr {
		o.increment(c, v, pairs[0], pairs[1])
		return
	}
	n := int64(0)
	element := func(i int) collection.Element {
		score, _, _ := parseDouble(pairs[2*i])
		return collection.Element{Member: pairs[2*i+1], Score: score}
	}
	if o == (addOptions{}) && v.load(len(pairs)/2, element) {
		n = int64(v.Len())
		pairs = nil
	}
	for i := 0; i < len(pairs); i += 2 {
		given, _, _ := parseDouble(pairs[i])
		if score, ok := o.decide(v, pairs[i+1], given); ok {
			outcome := v.Put(&collection.Element{Member: pairs[i+1], Score: score})
			if outcome == collection.Added || outcome == collection.Updated && o.ch {
				n++
			}
		}
	}
	if c.save(v, opZAdd) {
		c.W.Int(n)
	}
}

func (o *addOptions) increment(c *Call, v *view, by, member []byte) {
	given, _, _ := parseDouble(by)
	switch score, ok := o.decide(v, member, given); {
	case !ok:
		c.W.Null()
	case math.IsNaN(score):
		c.W.Error(errScoreNaN)
	default:
		v.PutBack(&collection.Element{Member: member, Score: score})
		if c.save(v, opZIncr) {
			writeScore(c.W, score)
		}
	}
}

// zrem: ZREM key member [member ...]
func zrem(c *Call) { c.removeMembers(engine.TypeSortedSet, opZRem) }

// zscore: ZSCORE key member, ZMSCORE key member [member ...]
func zscore(c *Call) {
	v := c.read(c.Args[1], engine.TypeSortedSet)
	if v == nil {
		return
	}
	if c.Cmd.ID == command.ZMScore {
		c.W.Array(len(c.Args) - 2)
	}
	for _, member := range c.Args[2:] {
		if e := v.Get(member); e != nil {
			writeScore(c.W, e.Score)
		} else {
			c.W.Null()
		}
	}
}

// zrank: ZRANK and ZREVRANK key member [WITHSCORE]
func zrank(c *Call) {
	scored := len(c.Args) == 4
	switch {
	case len(c.Args) > 4:
		WrongArity(c.W, c.Cmd.Name)
		return
	case scored && !is(c.Args[3], "WITHSCORE"):
		c.W.Error(errSyntax)
		return
	}
	v := c.read(c.Args[1], engine.TypeSortedSet)
	if v == nil {
		return
	}
	rank, score := v.Rank(c.Args[2])
	if rank >= 0 && c.Cmd.ID == command.ZRevRank {
		rank = v.Len() - 1 - rank
	}
	switch {
	case rank < 0 && scored:
		c.W.NullArray()
	case rank < 0:
		c.W.Null()
	case scored:
		c.W.Array(2)
		c.W.Int(int64(rank))
		writeScore(c.W, score)
	default:
		c.W.Int(int64(rank))
	}
}

// zpop: ZPOPMIN and ZPOPMAX key [count]
func zpop(c *Call) {
	count, ok := c.popCount()
	if !ok {
		return
	}
	l := c.pairs(withScore)
	if count < 0 {
		count, l = 1, withName|withScore
	}
	if v := c.edit(c.Args[1], engine.TypeSortedSet); v != nil {
		c.popSorted(v, count, c.Cmd.ID == command.ZPopMax, l)
	}
}

// zmpop: ZMPOP numkeys key [key ...] MIN | MAX [COUNT count]
func zmpop(c *Call) {
	if v, count, highest := c.popSource(engine.TypeSortedSet, "MIN", "MAX"); v != nil {
		c.W.Array(2)
		c.W.Bulk(v.key)
		c.popSorted(v, count, highest, withName|withScore|paired)
	}
}

func (c *Call) popSorted(v *view, count int, highest bool, l layout) {
	op := opZPopMin
	if highest {
		op = opZPopMax
	}
	c.pop(v, count, highest, l, op)
}
