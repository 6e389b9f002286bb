package lua

import (
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	vm "github.com/ringcache/ringcache/internal/storage/luavm"
)

const (
	maxDepth = 1000     // of a reply
	maxLine  = 30 << 10 // bytes of a status or an error
	// framing is more than any value takes in a reply beside its text.
	framing = 48
)

// oneLine cuts a text for a status or an error.
func oneLine(text string) string { return vm.CString(text[:min(len(text), maxLine)]) }

// reserve makes room in the reply for a value with this text, and returns the
// text. Tables may contain one another many times over, so a reply can be far
// larger than the value: it is written within the script's budget.
func (s *state) reserve(w *resp.Writer, text string) string {
	s.Poll()
	if w.Over(s.mark) {
		s.Stop(errReplyLarge)
	}
	if need := len(w.Buf) + len(text) + framing; need > cap(w.Buf) && need-s.mark > keepBytes {
		size := max(need, 2*len(w.Buf)-s.mark)
		s.Charge(size - cap(w.Buf))
		s.Expect(size)
		w.Buf = append(make([]byte, 0, size), w.Buf...)
	}
	return text
}

// reply appends the reply that a Lua value stands for.
func (s *state) reply(w *resp.Writer, v vm.Value, depth int) {
	if depth > maxDepth {
		s.Stop(errReplyDeep)
	}
	text := s.reserve(w, v.Str())
	switch {
	case v.IsString():
		w.BulkString(text)
	case v.IsNumber():
		w.Int(vm.Truncate(v.Float()))
	case v.Table() != nil:
		if !s.replyTagged(w, v.Table(), depth+1) {
			s.replyArray(w, v.Table(), depth+1)
		}
	case v.Kind() == vm.KindBool && s.w.Proto == 3:
		w.Bool(v.Truth())
	case v == vm.Bool(true):
		w.Int(1)
	default:
		w.Null()
	}
}

// replyTagged appends a table such as {ok=...}, and reports false for others.
func (s *state) replyTagged(w *resp.Writer, t *vm.Table, depth int) bool {
	if v := t.Field("err"); v.IsString() {
		w.Error(s.reserve(w, strings.TrimRight(oneLine(v.Str()), "\r\n")))
	} else if v := t.Field("ok"); v.IsString() {
		w.Simple(s.reserve(w, oneLine(v.Str())))
	} else if v := t.Field("double"); v.IsNumber() {
		w.Double(v.Float())
	} else if v := t.Field("big_number"); v.IsString() {
		w.BigNumber(s.reserve(w, v.Str()))
	} else if v := t.Field("verbatim_string").Table(); v != nil && v.Field("format").IsString() && v.Field("string").IsString() {
		w.Verbatim(v.Field("format").Str(), s.reserve(w, v.Field("string").Str()))
	} else if v := t.Field("map").Table(); v != nil {
		w.Map(count(v))
		for key, value := range v.All {
			s.reply(w, key, depth)
			s.reply(w, value, depth)
		}
	} else if v := t.Field("set").Table(); v != nil {
		w.Set(count(v))
		for key := range v.All {
			s.reply(w, key, depth)
		}
	} else {
		return false
	}
	return true
}

func count(t *vm.Table) (n int) {
	for range t.All {
		n++
	}
	return n
}

func (s *state) replyArray(w *resp.Writer, t *vm.Table, depth int) {
	n := 0
	for ; !t.At(n + 1).IsNil(); n++ {
		s.Poll()
	}
	w.Array(n)
	for i := range n {
		s.reply(w, t.At(i+1), depth)
	}
}

// tagged returns the table {tag=v}.
func (s *state) tagged(tag string, v vm.Value) vm.Value {
	t := s.NewTable(0, 1)
	s.SetField(t, tag, v)
	return t.Value()
}
