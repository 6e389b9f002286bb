package exec

import (
	"math"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// expireFlags are the conditions of EXPIRE and its relatives.
type expireFlags struct{ nx, xx, gt, lt bool }

func (f *expireFlags) parse(c *Call) bool {
	for _, a := range c.Args[3:] {
		switch {
		case is(a, "NX"):
			f.nx = true
		case is(a, "XX"):
			f.xx = true
		case is(a, "GT"):
			f.gt = true
		case is(a, "LT"):
			f.lt = true
		default:
			c.W.Error("ERR Unsupported option " + echo(a))
			return false
		}
	}
	switch {
	case f.nx && (f.xx || f.gt || f.lt):
		c.W.Error(errExpireNX)
		return false
	case f.gt && f.lt:
		c.W.Error(errExpireGTLT)
		return false
	}
	return true
}

// allow decides with the present deadline; none counts as infinitely far.
func (f *expireFlags) allow(present, wanted int64) bool {
	none := present == 0
	switch {
	case f.nx && !none, f.xx && none:
		return false
	case f.gt && (none || wanted <= present):
		return false
	case f.lt && !none && wanted >= present:
		return false
	}
	return true
}

// expire: EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT key time [NX | XX | GT | LT].
// A time in the past deletes the key.
func expire(c *Call) {
	var f expireFlags
	if !f.parse(c) {
		return
	}
	when, ok := c.deadline(c.Args[2], units[c.Cmd.ID], math.MinInt64)
	if !ok {
		return
	}
	key := c.Args[1]
	if f != (expireFlags{}) {
		it, found := c.Tx.Stat(key)
		if !found && !f.gt {
			c.Tx.Outdate(key)
		}
		if !found || !f.allow(it.Deadline, when) {
			c.W.Int(0)
			return
		}
	}
	if when <= c.Tx.Now() {
		c.writeBool(c.remove(key))
		return
	}
	c.answerDeadline(key, when)
}

// ttl: TTL, PTTL, EXPIRETIME, PEXPIRETIME key. -2 without the key, -1 without a
// deadline; seconds are rounded to the nearest.
func ttl(c *Call) {
	it, ok := c.Tx.Stat(c.Args[1])
	switch {
	case !c.found(c.Args[1], ok):
		c.W.Int(-2)
		return
	case it.Deadline == 0:
		c.W.Int(-1)
		return
	}
	left := max(it.Deadline-c.Tx.Now(), 0)
	switch c.Cmd.ID {
	case command.TTL:
		c.W.Int(seconds(left))
	case command.PTTL:
		c.W.Int(left)
	case command.ExpireTime:
		c.W.Int(seconds(c.Eng.Lead().ToWall(it.Deadline)))
	default:
		c.W.Int(c.Eng.Lead().ToWall(it.Deadline))
	}
}

// seconds rounds milliseconds to the nearest second without overflow.
func seconds(ms int64) int64 { return ms/1000 + (ms%1000+500)/1000 }

// persist: PERSIST key
func persist(c *Call) {
	if it, ok := c.Tx.Stat(c.Args[1]); !ok || it.Deadline == 0 {
		c.W.Int(0)
		return
	}
	c.answerDeadline(c.Args[1], 0)
}

func (c *Call) writeBool(b bool) {
	if b {
		c.W.Int(1)
		return
	}
	c.W.Int(0)
}
