package exec

import (
	"math"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	opHSet         engine.Operation = "hset"
	opHDel         engine.Operation = "hdel"
	opHIncrBy      engine.Operation = "hincrby"
	opHIncrByFloat engine.Operation = "hincrbyfloat"

	errFieldNotInteger = "ERR hash value is not an integer"
	errFieldNotFloat   = "ERR hash value is not a float"
	errInfinite        = "ERR value is NaN or Infinity"
)

// hget: HGET key field
func hget(c *Call) {
	if v := c.read(c.Args[1], engine.TypeHash); v != nil {
		c.answerFrom(v)
		c.writeField(v.Get(c.Args[2]))
	}
}

func (c *Call) writeField(e *collection.Element) {
	if e == nil {
		c.W.Null()
		return
	}
	c.part(e, e.Value)
}

// hmget: HMGET key field [field ...]
func hmget(c *Call) {
	if v := c.read(c.Args[1], engine.TypeHash); v != nil {
		c.writeFields(v, c.Args[2:])
	}
}

// writeFields answers with the values of fields, and reports whether it could.
func (c *Call) writeFields(v *view, fields [][]byte) bool {
	c.answerFrom(v)
	c.W.Array(len(fields))
	for _, field := range fields {
		start := len(c.W.Buf)
		c.writeField(v.Get(field))
		if !c.within(start) {
			break
		}
	}
	return c.complete()
}

// contains is HEXISTS and SISMEMBER.
func contains(typ engine.Type) handler {
	return func(c *Call) {
		if v := c.read(c.Args[1], typ); v != nil {
			v.NamesOnly = true
			c.writeBool(v.Get(c.Args[2]) != nil)
		}
	}
}

// hstrLen: HSTRLEN key field
func hstrLen(c *Call) {
	v := c.read(c.Args[1], engine.TypeHash)
	if v == nil {
		return
	}
	n := 0
	if e := v.Get(c.Args[2]); e != nil {
		n = len(e.Value)
	}
	c.W.Int(int64(n))
}

// hset: HSET and HMSET key field value [field value ...]. A field loses its deadline.
func hset(c *Call) {
	key, pairs := c.Args[1], c.Args[2:]
	if len(pairs)%2 != 0 {
		WrongArity(c.W, c.Cmd.Name)
		return
	}
	v := c.edit(key, engine.TypeHash)
	if v == nil || !c.elementsFit(key, pairs...) {
		return
	}
	added := int64(0)
	if v.load(len(pairs)/2, func(i int) collection.Element { return collection.Element{Member: pairs[2*i], Value: pairs[2*i+1]} }) {
		added = int64(v.Len())
		pairs = nil
	}
	for i := 0; i < len(pairs); i += 2 {
		if v.Put(&collection.Element{Member: pairs[i], Value: pairs[i+1]}) == collection.Added {
			added++
		}
	}
	switch {
	case !c.save(v, opHSet):
	case c.Cmd.ID == command.HMSet:
		c.W.Simple("OK")
	default:
		c.W.Int(added)
	}
}

// hsetNX: HSETNX key field value
func hsetNX(c *Call) {
	v := c.edit(c.Args[1], engine.TypeHash)
	if v == nil {
		return
	}
	v.NamesOnly = true
	if v.Get(c.Args[2]) != nil {
		c.W.Int(0)
	} else if c.setField(v, c.Args[3], 0, opHSet) {
		c.W.Int(1)
	}
}

// setField stores the field that the command names, right after its Get, and reports false when it has answered.
func (c *Call) setField(v *view, value []byte, deadline int64, op engine.Operation) bool {
	if !c.elementsFit(v.key, c.Args[2], value) {
		return false
	}
	v.PutBack(&collection.Element{Member: c.Args[2], Value: value, Deadline: deadline})
	return c.save(v, op)
}

// hdel: HDEL key field [field ...]
func hdel(c *Call) { c.removeMembers(engine.TypeHash, opHDel) }

// hincrBy: HINCRBY key field increment. The field keeps its deadline.
func hincrBy(c *Call) {
	by, ok := c.integer(c.Args[3])
	if !ok {
		return
	}
	v := c.edit(c.Args[1], engine.TypeHash)
	if v == nil {
		return
	}
	var n, deadline int64
	if e := v.Get(c.Args[2]); e != nil {
		n, ok = resp.ParseInt(e.Value)
		deadline = e.Deadline
	}
	switch {
	case !ok:
		c.W.Error(errFieldNotInteger)
	case by > 0 && n > math.MaxInt64-by, by < 0 && n < math.MinInt64-by:
		c.W.Error(errOverflow)
	default:
		c.work.text = strconv.AppendInt(c.work.text[:0], n+by, 10)
		if c.setField(v, c.work.text, deadline, opHIncrBy) {
			c.W.Int(n + by)
		}
	}
}

// hincrByFloat: HINCRBYFLOAT key field increment
func hincrByFloat(c *Call) {
	by, ok := parseExtended(c.Args[3])
	switch {
	case !ok:
		c.W.Error(errNotFloat)
		return
	case by.inf:
		c.W.Error(errInfinite)
		return
	}
	v := c.edit(c.Args[1], engine.TypeHash)
	if v == nil {
		return
	}
	var old extended
	var deadline int64
	if e := v.Get(c.Args[2]); e != nil {
		old, ok = parseExtended(e.Value)
		deadline = e.Deadline
	}
	switch sum, finite := old.add(by); {
	case !ok:
		c.W.Error(errFieldNotFloat)
	case !finite:
		c.W.Error(errNaN)
	default:
		value := sum.append(nil)
		if c.setField(v, value, deadline, opHIncrByFloat) {
			c.W.Bulk(value)
		}
	}
}
