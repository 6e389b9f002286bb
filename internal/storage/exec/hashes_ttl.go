package exec

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A field is gone for all commands as soon as its deadline has passed. It is removed a little later
// by ExpireFields, or by the next write of its hash; that frees its memory and tells clients.

const (
	opHExpire  engine.Operation = "hexpire"
	opHExpired engine.Operation = "hexpired"
	opHPersist engine.Operation = "hpersist"

	errFieldsMissing  = "ERR Mandatory argument FIELDS is missing or not at the right position"
	errFieldsPositive = "ERR Number of fields must be a positive integer"
	errFieldsMismatch = "ERR The `numfields` parameter must match the number of arguments"
	errFieldsAbove0   = "ERR Parameter `numFields` should be greater than 0"
	errFieldsInvalid  = "ERR invalid number of fields"
	errFieldsTooFew   = "ERR wrong number of arguments"
	errFieldsEmpty    = "ERR FIELDS requires at least numfields and one field argument"
	errFieldsNone     = "ERR missing FIELDS argument"
	errFieldTime      = "ERR invalid expire time, must be >= 0"
	errFieldFlags     = "ERR Multiple condition flags specified"
	errFieldCondition = "ERR Only one of FXX or FNX arguments can be specified"
)

// The replies about single fields.
const (
	fieldAbsent     = -2
	fieldWithoutTTL = -1
	fieldLeft       = 0
	fieldChanged    = 1
	fieldDeleted    = 2
)

// How many expired fields are removed at a time.
const (
	purgedByWrite = 16
	purgedByTimer = 64
)

// FieldTimer sees to it that ExpireFields is called for hashes whose fields have deadlines.
type FieldTimer interface {
	// Schedule is called under the lock of the key's slot, and must not block. key is borrowed.
	Schedule(db engine.DB, key []byte, deadline int64)
	// Survey tells that hashes have got other names without a call of Schedule.
	Survey()
}

// watchFields tells the timer of a hash with deadlines. Reads do that too, because the hash may
// have come from another node, and the reader may rely on an invalidation.
func (c *Call) watchFields(v *view) {
	if c.Fields != nil && v.Timed() {
		if soonest := v.Soonest(); soonest != 0 {
			c.Fields.Schedule(c.Tx.DB(), v.key, soonest)
		}
	}
}

func (c *Call) watchFieldsAt(key []byte) {
	if v := c.workspace().inspect(c.Tx, key); v != nil {
		c.watchFields(v)
	}
}

// purge removes up to limit expired fields, or the key if no others are left.
func (v *view) purge(limit int) {
	if v.Len() == 0 {
		v.drop(opHExpired)
		return
	}
	v.Purge(limit)
	v.removes = true
	_ = v.save(opHExpired) // the fields stay hidden if it fails
}

// ExpireFields removes some of the expired fields at a key. It returns the earliest deadline of
// those that remain, which may have passed too, or 0.
func ExpireFields(tx *engine.Txn, key []byte) int64 {
	w := workspaces.Get().(*workspace)
	defer w.release()
	v := w.inspect(tx, key)
	if v != nil && v.Expired() > 0 {
		v.purge(purgedByTimer)
		v = w.inspect(tx, key)
	}
	if v == nil {
		return 0
	}
	return v.Soonest()
}

// fieldList reads FIELDS numfields field [field ...], which must be all that follows the key.
func (c *Call) fieldList() [][]byte {
	if !is(c.Args[2], "FIELDS") {
		c.W.Error(errFieldsMissing)
		return nil
	}
	n, ok := c.atLeast(c.Args[3], 1, errFieldsPositive)
	if ok && n != len(c.Args)-4 {
		c.W.Error(errFieldsMismatch)
		return nil
	}
	return c.Args[4:][:n:n]
}

// fieldOptions are the arguments of HEXPIRE and its relatives, HGETEX and HSETEX, in any order.
type fieldOptions struct {
	fields     [][]byte // for HSETEX with their values
	flags      expireFlags
	conditions int // how many flags were given
	fnx, fxx   bool
	timed      bool // it names an expiration, PERSIST or KEEPTTL
	keep       bool
	expires    bool
	deadline   int64
}

func (o *fieldOptions) parse(c *Call, first int) bool {
	for i := first; i < len(c.Args); i++ {
		taken, ok := o.option(c, c.Args[i], c.Args[i+1:])
		if !ok {
			return false
		}
		i += taken
	}
	switch {
	case o.fields == nil:
		c.W.Error(errFieldsNone)
	case o.conditions > 1:
		c.W.Error(errFieldFlags)
	default:
		return true
	}
	return false
}

// option reads one option, and returns how many of the arguments after it belong to it.
func (o *fieldOptions) option(c *Call, word []byte, rest [][]byte) (taken int, ok bool) {
	id, fault := c.Cmd.ID, ""
	expiring, other := id != command.HGetEx && id != command.HSetEx, "PERSIST"
	if id == command.HSetEx {
		other = "KEEPTTL"
	}
	switch unit := unitOf(word); {
	case is(word, "FIELDS") && o.fields == nil && len(rest) > 0:
		return o.list(c, rest, expiring)
	case expiring && (is(word, "NX") || is(word, "XX") || is(word, "GT") || is(word, "LT")):
		o.conditions++
		o.flags = expireFlags{nx: is(word, "NX"), xx: is(word, "XX"), gt: is(word, "GT"), lt: is(word, "LT")}
	case id == command.HSetEx && (is(word, "FNX") || is(word, "FXX")):
		if o.fnx || o.fxx {
			fault = errFieldCondition
		}
		o.fnx, o.fxx = is(word, "FNX"), is(word, "FXX")
	case expiring, !is(word, other) && (unit == noExpire || len(rest) == 0):
		fault = "ERR unknown argument: " + echo(word)
	case o.timed:
		fault = "ERR Only one of EX, PX, EXAT, PXAT or " + other + " arguments can be specified"
	case unit == noExpire:
		o.timed, o.keep = true, id == command.HSetEx
	default:
		return 1, o.expiration(c, rest[0], unit)
	}
	if fault != "" {
		c.W.Error(fault)
	}
	return 0, fault == ""
}

func (o *fieldOptions) list(c *Call, rest [][]byte, expiring bool) (taken int, ok bool) {
	if expiring && len(rest) < 2 {
		c.W.Error(errFieldsEmpty)
		return 0, false
	}
	each, invalid := 1, errFieldsInvalid
	if expiring {
		invalid = errFieldsAbove0
	} else if c.Cmd.ID == command.HSetEx {
		each = 2
	}
	n, ok := c.atLeast(rest[0], 1, invalid)
	if ok && n > (len(rest)-1)/each {
		c.W.Error(errFieldsTooFew)
		return 0, false
	}
	o.fields = rest[1 : 1+n*each]
	return 1 + n*each, ok
}

func (o *fieldOptions) expiration(c *Call, arg []byte, unit expireUnit) bool {
	n, ok := c.integerIn(arg, 0, 1<<63-1, errFieldTime)
	if !ok {
		return false
	}
	n = min(n, collection.MaxDeadline+1)
	if unit == relSeconds || unit == absSeconds {
		n *= 1000
	}
	if unit == relSeconds || unit == relMillis {
		n += c.Tx.Now()
	}
	if n > collection.MaxDeadline {
		c.W.Error("ERR invalid expire time in '" + c.Cmd.Name + "' command")
		return false
	}
	if unit == absSeconds || unit == absMillis {
		n = min(c.Eng.FromWall(n), collection.MaxDeadline)
	}
	o.timed, o.expires, o.deadline = true, true, n
	return true
}

// lapsed reports whether the options give a deadline that deletes at once.
func (o *fieldOptions) lapsed(c *Call) bool { return o.expires && o.deadline <= c.Tx.Now() }

// apply gives a field that exists the deadline of the options.
func (o *fieldOptions) apply(c *Call, v *view, field []byte) (reply int64) {
	if o.lapsed(c) {
		v.Remove(field)
		return fieldDeleted
	}
	v.SetDeadline(field, o.deadline)
	return fieldChanged
}

// save is Call.save after apply.
func (o *fieldOptions) save(c *Call, v *view) bool {
	switch {
	case o.lapsed(c):
		return c.save(v, opHDel)
	case !o.expires:
		return c.save(v, opHPersist)
	}
	if v.Changed() && c.Fields != nil {
		c.Fields.Schedule(c.DB, v.key, o.deadline)
	}
	return c.save(v, opHExpire)
}

// hexpire is HEXPIRE, HPEXPIRE, HEXPIREAT and HPEXPIREAT:
// key time [NX | XX | GT | LT] FIELDS numfields field [field ...]
func hexpire(unit expireUnit) handler {
	return func(c *Call) {
		c.Tx.BeginRedating(c.Args[1])
		defer c.Tx.EndRedating(c.Args[1])

		var o fieldOptions
		v := c.edit(c.Args[1], engine.TypeHash)
		if v == nil || !o.expiration(c, c.Args[2], unit) || !o.parse(c, 3) {
			return
		}
		v.NamesOnly = true
		c.W.Array(len(o.fields))
		for _, field := range o.fields {
			switch e := v.Get(field); {
			case e == nil:
				c.W.Int(fieldAbsent)
			case !o.flags.allow(e.Deadline, o.deadline):
				c.W.Int(fieldLeft)
			default:
				c.W.Int(o.apply(c, v, field))
			}
		}
		o.save(c, v)
	}
}

// hpersist: HPERSIST key FIELDS numfields field [field ...]
func hpersist(c *Call) {
	c.Tx.BeginRedating(c.Args[1])
	defer c.Tx.EndRedating(c.Args[1])

	v := c.edit(c.Args[1], engine.TypeHash)
	if v == nil {
		return
	}
	c.eachDeadline(v, func(field []byte, _ int64) int64 {
		v.SetDeadline(field, 0)
		return fieldChanged
	})
	c.save(v, opHPersist)
}

// httl is HTTL, HPTTL, HEXPIRETIME and HPEXPIRETIME: key FIELDS numfields field [field ...].
// Seconds are rounded up.
func httl(unit expireUnit) handler {
	return func(c *Call) {
		v := c.read(c.Args[1], engine.TypeHash)
		if v == nil {
			return
		}
		c.eachDeadline(v, func(_ []byte, deadline int64) int64 {
			if unit == relSeconds || unit == relMillis {
				deadline -= c.Tx.Now()
			} else {
				deadline = c.Eng.Lead().ToWall(deadline)
			}
			if unit == relSeconds || unit == absSeconds {
				return (deadline + 999) / 1000
			}
			return deadline
		})
	}
}

// eachDeadline answers for each field of the command, by reply if it has a deadline.
func (c *Call) eachDeadline(v *view, reply func(field []byte, deadline int64) int64) {
	fields := c.fieldList()
	if len(fields) == 0 {
		return
	}
	v.NamesOnly = true
	c.W.Array(len(fields))
	for _, field := range fields {
		switch e := v.Get(field); {
		case e == nil:
			c.W.Int(fieldAbsent)
		case e.Deadline == 0:
			c.W.Int(fieldWithoutTTL)
		default:
			c.W.Int(reply(field, e.Deadline))
		}
	}
}

// takeFields answers with the values of fields, and calls change for each that exists, so that a
// field which is named twice shows the change. It makes none if the reply would be too long.
func (c *Call) takeFields(v *view, fields [][]byte, change func(field []byte, deadline int64)) bool {
	if !c.writeFields(v, fields) {
		return false
	}
	c.W.Buf = c.W.Buf[:c.work.mark]
	c.W.Array(len(fields))
	for _, field := range fields {
		e := v.Get(field)
		c.writeField(e)
		if e != nil {
			change(field, e.Deadline)
		}
	}
	return true
}

// hgetDel: HGETDEL key FIELDS numfields field [field ...]
func hgetDel(c *Call) {
	v := c.edit(c.Args[1], engine.TypeHash)
	if v == nil {
		return
	}
	fields := c.fieldList()
	if len(fields) > 0 && c.takeFields(v, fields, func(field []byte, _ int64) { v.Remove(field) }) {
		c.save(v, opHDel)
	}
}

// hgetEx: HGETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST] FIELDS numfields field [field ...]
func hgetEx(c *Call) {
	c.Tx.BeginRedating(c.Args[1])
	defer c.Tx.EndRedating(c.Args[1])

	var o fieldOptions
	v := c.edit(c.Args[1], engine.TypeHash)
	if v == nil || !o.parse(c, 2) {
		return
	}
	change := func(field []byte, deadline int64) {
		if o.expires || o.timed && deadline != 0 {
			o.apply(c, v, field)
		}
	}
	if c.takeFields(v, o.fields, change) {
		o.save(c, v)
	}
}

// hsetEx: HSETEX key [FNX | FXX] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL]
// FIELDS numfields field value [field value ...]
func hsetEx(c *Call) {
	var o fieldOptions
	if !o.parse(c, 2) {
		return
	}
	v := c.edit(c.Args[1], engine.TypeHash)
	if v == nil || !c.elementsFit(v.key, o.fields...) {
		return
	}
	v.NamesOnly = true
	for i := 0; i < len(o.fields) && (o.fnx || o.fxx); i += 2 {
		if (v.Get(o.fields[i]) != nil) == o.fnx {
			c.W.Int(0)
			return
		}
	}
	for i := 0; i < len(o.fields); i += 2 {
		e := collection.Element{Member: o.fields[i], Value: o.fields[i+1], Deadline: o.deadline}
		if o.keep {
			if old := v.Get(e.Member); old != nil {
				e.Deadline = old.Deadline
			}
		}
		if o.lapsed(c) {
			v.Remove(e.Member)
		} else {
			v.Put(&e)
		}
	}
	c.W.Int(1)
	switch {
	case o.lapsed(c):
		o.save(c, v)
	case c.save(v, opHSet) && o.expires:
		c.Tx.Announce(opHExpire, v.key)
		if c.Fields != nil {
			c.Fields.Schedule(c.DB, v.key, o.deadline)
		}
	}
}
