package lua

import (
	"bytes"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	vm "github.com/ringcache/ringcache/internal/storage/luavm"
)

// The reply of a command becomes Lua values here. The node has written it, so it needs no checks, and
// no tree in between: for a large collection that would take several times the memory of the reply.

// replySlack is spare room behind a large reply. A Writer doubles a buffer that is nearly full.
const replySlack = 4 << 10

// surelyLarge is the size of a buffer whose reply is above MaxString, even if it was measured generously.
const surelyLarge = 4 * MaxString

// execute runs s.args and leaves the reply in s.w.Buf. A command that finds its reply to be large
// asks for the buffer first, so that the memory is charged before it is taken.
func (s *state) execute() {
	buffer := s.w.Buf[:0] // it has been charged
	s.w.Buf = buffer
	s.w.Deferrable = true
	s.script.Call(s.args, &s.w)
	if s.script.GaveUp() {
		s.Stop(vm.NotShort)
	}
	s.CheckTrial()

	if size := int(s.w.Wanted); size > 0 {
		s.w.Wanted = 0
		s.extendFor(size, 0)
		if size > surelyLarge && !s.script.WantsSpare() {
			s.readsLarge = true
		}
		if more := size + replySlack - cap(buffer); more > 0 {
			s.buffered += more
			s.Charge(more)
			s.Expect(size)
			buffer = make([]byte, 0, size+replySlack)
		}
		s.w.Buf = buffer
		s.script.Repeat()
	}

	if reply := s.w.Buf; len(reply) >= largeReply {
		elements := 0
		if reply[0] != '$' {
			elements = bytes.Count(reply, []byte{'\n'}) / 2 // a string takes two lines
		}
		s.extendFor(len(reply), elements)
	}
	if !s.InTrial() && s.w.Buf[0] != '-' && s.script.GotPage() {
		s.extendForPage(s.w.Buf)
	} else if s.walk.keys > 0 {
		s.walk.arguments += int64(len(s.args) - 1)
		s.extendForWalk()
	}
	s.Charge(max(cap(s.w.Buf)-cap(buffer), 0))
}

// result converts the reply in s.w.Buf.
func (s *state) result() vm.Value {
	r := resultReader{s: s, rest: s.w.Buf}
	if len(r.rest) > MaxString+replySlack {
		s.readsLarge = true
		r.borrows = true
		s.w.Buf = nil
	}
	return r.next()
}

// resultReader walks one reply.
type resultReader struct {
	s       *state
	rest    []byte
	borrows bool // strings point into the reply
}

func (r *resultReader) next() vm.Value {
	kind := r.rest[0]
	if kind != ':' && kind != '$' && kind != '*' && kind != '%' && kind != '~' {
		return r.rare()
	}

	end := bytes.IndexByte(r.rest, '\r')
	n, _ := resp.ParseInt(r.rest[1:end])
	r.rest = r.rest[end+2:]

	switch {
	case kind == ':':
		return vm.Number(float64(n))
	case n < 0:
		return r.s.null()
	case kind == '$':
		return r.text(int(n))
	case kind == '*':
		return r.array(int(n))
	case kind == '%':
		return r.s.tagged("map", r.pairs(int(n), true))
	}
	return r.s.tagged("set", r.pairs(int(n), false))
}

func (r *resultReader) text(size int) vm.Value {
	text := r.rest[:size]
	r.rest = r.rest[size+2:]

	if r.borrows {
		return vm.Borrow(text)
	}
	return r.s.NewString(text)
}

func (r *resultReader) array(n int) vm.Value {
	t := r.s.NewTable(n, 0)
	for i := range n {
		r.s.SetAt(t, i+1, r.next())
	}
	return t.Value()
}

// pairs reads a map or, without values, a set. The table grows as in Redis, which decides its order.
func (r *resultReader) pairs(n int, hasValues bool) vm.Value {
	t := r.s.NewTable(0, 0)
	for range n {
		key := r.next()
		value := vm.Bool(true)
		if hasValues {
			value = r.next()
		}
		r.s.Set(t, key, value)
	}
	return t.Value()
}

// rare reads a value of the remaining kinds, none of which has elements.
func (r *resultReader) rare() vm.Value {
	s := r.s
	v, n, err := s.parser.Next(r.rest, nil)
	if err != nil {
		s.Stop("the reply of a command cannot be read: " + err.Error())
	}
	r.rest = r.rest[n:]

	switch v.Kind {
	case resp.SimpleString:
		return s.tagged("ok", s.NewString(v.Str))
	case resp.Error:
		t := s.tagged("err", s.NewString(v.Str))
		s.SetField(t.Table(), "ignore_error_stats_update", vm.Bool(true))
		return t
	case resp.Verbatim:
		return s.NewString(v.Str)
	case resp.Double:
		return s.tagged("double", vm.Number(v.Float))
	case resp.Boolean:
		return vm.Bool(v.Int != 0)
	case resp.BigNumber:
		return s.tagged("big_number", s.NewString(v.Str))
	}
	return s.null()
}

func (s *state) null() vm.Value {
	if s.w.Proto == 3 {
		return vm.Value{}
	}
	return vm.Bool(false)
}
