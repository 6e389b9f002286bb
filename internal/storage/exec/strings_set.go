package exec

import (
	"bytes"
	"errors"
	"math"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

// setOptions are the options of SET and GETEX.
type setOptions struct {
	nx, xx, get, keepTTL, persist bool
	compare                       comparison
	with                          []byte // what the value or its digest is compared with
	expire                        []byte // the argument of EX, PX, EXAT or PXAT
	unit                          expireUnit
}

// expireUnit says how an expiration was given.
type expireUnit uint8

const (
	noExpire expireUnit = iota
	relSeconds
	relMillis
	absSeconds
	absMillis
)

// units has the commands whose name says the unit.
var units = [command.NumCommands]expireUnit{
	command.SetEx: relSeconds, command.Expire: relSeconds, command.ExpireAt: absSeconds,
	command.PSetEx: relMillis, command.PExpire: relMillis, command.PExpireAt: absMillis,
}

// setKind says which options are allowed.
type setKind uint8

const (
	forSet setKind = iota
	forGetEx
	forMSetEx
)

// parse reads the options from position first on and answers a syntax error.
// As in Redis an option may be repeated, but not contradicted.
func (o *setOptions) parse(c *Call, first int, kind setKind) bool {
	writes := kind != forGetEx
	for i := first; i < len(c.Args); i++ {
		a := c.Args[i]
		hasNext := i+1 < len(c.Args)
		compare := comparisonOf(a)
		switch unit := unitOf(a); {
		case unit != noExpire && hasNext && !o.keepTTL && !o.persist && (o.unit == noExpire || o.unit == unit):
			o.unit, o.expire = unit, c.Args[i+1]
			i++
		case kind == forGetEx && is(a, "PERSIST") && o.unit == noExpire:
			o.persist = true
		case writes && is(a, "NX") && !o.xx && o.compare == always:
			o.nx = true
		case writes && is(a, "XX") && !o.nx && o.compare == always:
			o.xx = true
		case kind == forSet && compare != always && hasNext && !o.nx && !o.xx && (o.compare == always || o.compare == compare):
			o.compare, o.with = compare, c.Args[i+1]
			i++
		case kind == forSet && is(a, "GET"):
			o.get = true
		case writes && is(a, "KEEPTTL") && o.unit == noExpire:
			o.keepTTL = true
		default:
			c.W.Error(errSyntax)
			return false
		}
	}
	return true
}

func unitOf(a []byte) expireUnit {
	switch {
	case is(a, "EX"):
		return relSeconds
	case is(a, "PX"):
		return relMillis
	case is(a, "EXAT"):
		return absSeconds
	case is(a, "PXAT"):
		return absMillis
	}
	return noExpire
}

// deadline turns the expiration into absolute milliseconds, 0 without one, and
// answers if it is invalid.
func (o *setOptions) deadline(c *Call) (int64, bool) {
	if o.unit == noExpire {
		return 0, true
	}
	return c.deadline(o.expire, o.unit, 1)
}

// deadline parses a TTL or a point in time, not below least, into milliseconds on the engine's clock.
func (c *Call) deadline(arg []byte, unit expireUnit, least int64) (int64, bool) {
	n, ok := c.integer(arg)
	if !ok {
		return 0, false
	}
	ok = n >= least
	if unit == relSeconds || unit == absSeconds {
		ok = ok && math.MinInt64/1000 <= n && n <= math.MaxInt64/1000
		n *= 1000
	}
	if unit == relSeconds || unit == relMillis {
		now := c.Tx.Now()
		ok = ok && n <= math.MaxInt64-now
		n += now
	} else {
		n = c.Eng.FromWall(n)
	}
	if !ok {
		c.W.Error("ERR invalid expire time in '" + c.Cmd.FullName() + "' command")
	}
	return n, ok
}

// set: SET key value [NX | XX | IFEQ v | IFNE v | IFDEQ d | IFDNE d] [GET] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL].
// With a deadline in the past the engine removes the key.
func set(c *Call) {
	key, value := c.Args[1], c.Args[2]
	if len(c.Args) == 3 {
		c.store(key, value, 0)
		return
	}
	var o setOptions
	if !o.parse(c, 3, forSet) {
		return
	}
	deadline, ok := o.deadline(c)
	if !ok {
		return
	}
	mark := len(c.W.Buf)
	if o.get && writeString(c, key) == notWritten {
		return
	}
	if o.nx || o.xx || o.compare != always || o.keepTTL {
		it, found := o.compare.peek(c.Tx, key)
		if o.compare != always && c.notString(it) {
			return
		}
		holds, ok := o.compare.holds(it.Value, found, o.with)
		if !ok {
			c.W.Buf = c.W.Buf[:mark]
			c.W.Error(errDigest)
			return
		}
		if o.nx && found || o.xx && !found || !holds {
			if o.xx {
				c.Tx.Outdate(key)
			}
			if !o.get {
				c.W.Null()
			}
			return
		}
		if o.keepTTL && found {
			deadline = it.Deadline
		}
	}
	if !c.putWith(&o, mark, key, value, deadline) {
		return
	}
	if o.keepTTL {
		deadline = 0
	}
	c.announceSet(key, deadline)
	if !o.get {
		c.W.Simple("OK")
	}
}

// store sets a key and answers OK or why not.
func (c *Call) store(key, value []byte, deadline int64) {
	if c.put(key, value, deadline) {
		c.announceSet(key, deadline)
		c.W.Simple("OK")
	}
}

// put stores an entry, or answers why it cannot and returns false.
func (c *Call) put(key, value []byte, deadline int64) bool {
	return c.putAt(len(c.W.Buf), key, value, deadline)
}

// putAt is put for a command that has begun its reply at mark: an error replaces that.
func (c *Call) putAt(mark int, key, value []byte, deadline int64) bool {
	err := c.Tx.Set(key, value, deadline)
	return err == nil || c.stored(err, mark, key, value)
}

// putWith is putAt for a command whose conditions hold.
func (c *Call) putWith(o *setOptions, mark int, key, value []byte, deadline int64) bool {
	if o.nx {
		return c.stored(c.Tx.Acquire(key, value, deadline), mark, key, value)
	}
	return c.stored(c.Tx.Set(key, value, deadline), mark, key, value)
}

// stored reports whether a write has succeeded. If not, its error replaces the reply from mark on.
func (c *Call) stored(err error, mark int, key, value []byte) bool {
	if err != nil {
		c.W.Buf = c.W.Buf[:mark]
		c.notStored(err, key, value)
	}
	return err == nil
}

// notStored answers with the reason why the engine has refused an entry.
func (c *Call) notStored(err error, key, value []byte) {
	switch {
	case errors.Is(err, errs.ErrTooLarge):
		c.entryTooLarge(key, value)
	case errors.Is(err, errs.ErrNoMemory):
		c.W.Error(errNoMemory)
	default:
		c.W.Error("ERR " + err.Error())
	}
}

// setNX: SETNX key value
func setNX(c *Call) {
	if c.Tx.Has(c.Args[1]) {
		c.W.Int(0)
		return
	}
	if c.putWith(&setOptions{nx: true}, len(c.W.Buf), c.Args[1], c.Args[2], 0) {
		c.announceSet(c.Args[1], 0)
		c.W.Int(1)
	}
}

// setEx: SETEX key seconds value, PSETEX key milliseconds value
func setEx(c *Call) {
	if deadline, ok := c.deadline(c.Args[2], units[c.Cmd.ID], 1); ok {
		c.store(c.Args[1], c.Args[3], deadline)
	}
}

// mset: MSET key value [key value ...]
func mset(c *Call) {
	if c.setPairs(c.Args[1:], &setOptions{}, 0) {
		c.W.Simple("OK")
	}
}

// msetNX: MSETNX key value [key value ...]
func msetNX(c *Call) {
	if c.setPairs(c.Args[1:], &setOptions{nx: true}, 0) {
		c.W.Int(1)
	}
}

// setPairs sets all keys, or sets none, answers and returns false. A key that is named twice gets
// its last value.
func (c *Call) setPairs(pairs [][]byte, o *setOptions, deadline int64) bool {
	if len(pairs)%2 != 0 {
		WrongArity(c.W, c.Cmd.FullName())
		return false
	}
	for i := 0; i < len(pairs); i += 2 {
		if len(pairs[i]) > c.Eng.MaxKey() || len(pairs[i+1]) > c.Eng.MaxValue() {
			c.entryTooLarge(pairs[i], pairs[i+1])
			return false
		}
	}
	for i := 0; i < len(pairs) && (o.nx || o.xx); i += 2 {
		if c.Tx.Has(pairs[i]) == o.nx {
			for j := 0; j < len(pairs) && o.xx; j += 2 {
				c.Tx.Outdate(pairs[j])
			}
			c.W.Int(0)
			return false
		}
	}
	if !c.claimPairs(pairs) {
		return false
	}
	for i := 0; i < len(pairs); i += 2 {
		until := deadline
		if o.keepTTL {
			it, _ := c.Tx.Stat(pairs[i])
			until = it.Deadline
		}
		if !c.putWith(o, len(c.W.Buf), pairs[i], pairs[i+1], until) {
			return false
		}
		c.announceSet(pairs[i], deadline)
	}
	return true
}

// delIfEq: DELIFEQ key value
func delIfEq(c *Call) {
	it, ok := c.Tx.Peek(c.Args[1])
	if c.notString(it) {
		return
	}
	if !ok {
		c.Tx.Outdate(c.Args[1])
	}
	c.writeBool(ok && bytes.Equal(it.Value, c.Args[2]) && c.remove(c.Args[1]))
}
