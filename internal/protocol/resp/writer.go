package resp

import (
	"math"
	"slices"
	"strconv"
)

// Writer appends replies to Buf in the protocol version Proto (2 or 3; 0 means
// 2). Types that RESP2 lacks are written as Redis writes them for RESP2
// clients. The zero value is ready for use; the owner of Buf may truncate,
// take or replace it between replies. No text given to it can break a reply:
// line ends inside simple strings, errors and numbers become spaces.
type Writer struct {
	Buf   []byte
	Proto int
	// Limit is the greatest size of one reply in bytes, 0 for none. Whoever
	// writes a reply of many parts asks Over on the way and gives up.
	Limit int
	// Deferrable is set by an owner that would rather provide the room for a large
	// reply itself and have the command executed again. See Reserve.
	Deferrable bool
	moreDigits uint8 // than one, in the length of the last StartBulk
	// Optional says that Wanted comes from Prefer.
	Optional bool
	// Wanted is the size that Reserve asked that owner for.
	Wanted int32
}

const (
	// LargeReply is the size from which a reply is worth measuring before it is
	// written.
	LargeReply = 1 << 20
	// BulkOverhead is the most that a bulk string takes beside its value.
	BulkOverhead = len("$536870912\r\n\r\n")
)

// Reserve makes room for a reply of size bytes that starts at mark. If the reply
// is large and Deferrable is set, it removes what was written since mark and
// reports false: the caller must return without a reply and without any effect.
// Only the first call of a command can do that.
func (w *Writer) Reserve(mark, size int) bool {
	deferrable := w.Deferrable
	w.Deferrable = false
	if deferrable && size > LargeReply {
		w.Buf, w.Wanted = w.Buf[:mark], int32(min(size, math.MaxInt32))
		w.Optional = false
		if cap(w.Buf)-mark > LargeReply/16 { // many may be waiting, each with the start of its reply
			w.Buf = append([]byte(nil), w.Buf...)
		}
		return false
	}
	if mark+size > cap(w.Buf) {
		w.grow(mark + size - len(w.Buf))
	}
	return true
}

// Prefer is Reserve for a reply that must not fail for the lack of room: the owner may delay the
// command, but executes it again in any case.
func (w *Writer) Prefer(mark, size int) bool {
	if w.Reserve(mark, size) {
		return true
	}

	w.Optional = true
	return false
}

// grow makes room for n more bytes by doubling. Append adds only a quarter to a
// large slice, which copies a reply of many parts five times over.
func (w *Writer) grow(n int) {
	w.Buf = append(make([]byte, 0, max(len(w.Buf)+n, 2*len(w.Buf))), w.Buf...)
}

// BulkHeader begins a bulk string; size bytes and CRLF must follow.
func (w *Writer) BulkHeader(size int) { w.Buf = appendHeader(w.Buf, '$', size) }

// Over tells whether the reply that starts at mark is above Limit.
func (w *Writer) Over(mark int) bool { return w.Limit > 0 && len(w.Buf)-mark > w.Limit }

// Raw appends bytes that are already encoded replies.
func (w *Writer) Raw(b []byte) { w.Buf = append(w.Buf, b...) }

// Insert puts bytes in front of what was written since mark: the header of an
// aggregate whose number of elements was not known before.
func (w *Writer) Insert(mark int, head []byte) {
	size := len(w.Buf)
	w.Buf = append(w.Buf, head...) // room for the header
	copy(w.Buf[mark+len(head):], w.Buf[mark:size])
	copy(w.Buf[mark:], head)
}

// Simple appends a simple string, such as "OK".
func (w *Writer) Simple(s string) { w.Buf = appendLine(w.Buf, '+', s) }

// Error appends an error. s is the whole text with its code first: "ERR syntax
// error".
func (w *Writer) Error(s string) { w.Buf = appendLine(w.Buf, '-', s) }

// appendLine appends s as one line, its CR and LF bytes replaced by spaces: text
// that came from a client must never start a reply of its own.
func appendLine[T string | []byte](dst []byte, kind byte, s T) []byte {
	dst = append(dst, kind)
	start := len(dst)
	dst = append(dst, s...)
	for i := start; i < len(dst); i++ {
		if dst[i] == '\r' || dst[i] == '\n' {
			dst[i] = ' '
		}
	}
	return append(dst, '\r', '\n')
}

// Int appends an integer.
func (w *Writer) Int(n int64) {
	if uint64(n) < 10 {
		w.Buf = append(w.Buf, ':', byte('0'+n), '\r', '\n')
		return
	}
	b := append(w.Buf, ':')
	b = strconv.AppendInt(b, n, 10)
	w.Buf = append(b, '\r', '\n')
}

// Bulk appends a bulk string.
func (w *Writer) Bulk(v []byte) {
	if n := len(v) + BulkOverhead; len(w.Buf) > LargeReply && n > cap(w.Buf)-len(w.Buf) {
		w.grow(n)
	}
	b := appendHeader(w.Buf, '$', len(v))
	b = append(b, v...)
	w.Buf = append(b, '\r', '\n')
}

// BulkString appends a bulk string.
func (w *Writer) BulkString(s string) {
	if n := len(s) + BulkOverhead; len(w.Buf) > LargeReply && n > cap(w.Buf)-len(w.Buf) {
		w.grow(n)
	}
	b := appendHeader(w.Buf, '$', len(s))
	b = append(b, s...)
	w.Buf = append(b, '\r', '\n')
}

// StartBulk begins a bulk string whose length is not known yet: append the
// value to Buf, then call EndBulk with the mark. To give up instead, call
// CutBulk.
func (w *Writer) StartBulk() (mark int) {
	w.Buf = append(w.Buf, "$000000000000000"[:w.headerRoom()]...)
	return len(w.Buf)
}

// headerRoom is what StartBulk leaves for a header: as much as the last one took.
func (w *Writer) headerRoom() int { return len("$0\r\n") + int(w.moreDigits) }

// EndBulk ends what StartBulk began. The value moves by a few bytes if its header does not fit.
func (w *Writer) EndBulk(mark int) {
	size, more := len(w.Buf)-mark, 0
	for n := uint(size); n >= 10; n /= 10 {
		more++
	}
	if d := more - int(w.moreDigits); d != 0 {
		w.Buf = slices.Grow(w.Buf, max(d, 0))[:mark+d+size]
		copy(w.Buf[mark+d:], w.Buf[mark:mark+size])
		mark, w.moreDigits = mark+d, uint8(more)
	}
	head := w.Buf[mark-more-3 : mark]
	head[more+1], head[more+2] = '\r', '\n'
	for n := uint(size); more >= 0; more, n = more-1, n/10 {
		head[more] = byte('0' + n%10)
	}
	w.Buf = append(w.Buf, '\r', '\n')
}

// CutBulk takes back StartBulk and what was appended since.
func (w *Writer) CutBulk(mark int) { w.Buf = w.Buf[:mark-w.headerRoom()] }

// Null appends the null value (RESP2: the null bulk string).
func (w *Writer) Null() {
	if w.Proto == 3 {
		w.Buf = append(w.Buf, "_\r\n"...)
		return
	}
	w.Buf = append(w.Buf, "$-1\r\n"...)
}

// NullArray appends the null value (RESP2: the null array).
func (w *Writer) NullArray() {
	if w.Proto == 3 {
		w.Buf = append(w.Buf, "_\r\n"...)
		return
	}
	w.Buf = append(w.Buf, "*-1\r\n"...)
}

// Array begins an array; n elements must follow.
func (w *Writer) Array(n int) { w.Buf = appendHeader(w.Buf, '*', n) }

// Map begins a map; n pairs, 2n elements, must follow (RESP2: a flat array).
func (w *Writer) Map(n int) {
	if w.Proto == 3 {
		w.Buf = appendHeader(w.Buf, '%', n)
		return
	}
	w.Buf = appendHeader(w.Buf, '*', 2*n)
}

// Set begins a set; n elements must follow (RESP2: an array).
func (w *Writer) Set(n int) { w.aggregate('~', n) }

// Push begins an out-of-band message; n elements must follow (RESP2: an array).
func (w *Writer) Push(n int) { w.aggregate('>', n) }

func (w *Writer) aggregate(kind byte, n int) {
	if w.Proto != 3 {
		kind = '*'
	}
	w.Buf = appendHeader(w.Buf, kind, n)
}

// Double appends a floating point number with 17 significant digits, as C's
// %.17g prints it (RESP2: a bulk string).
func (w *Writer) Double(f float64) {
	var scratch [32]byte
	w.Decimal(AppendDouble(scratch[:0], f))
}

// Decimal is Double for a number that is already printed.
func (w *Writer) Decimal(text []byte) {
	if w.Proto != 3 {
		w.Bulk(text)
		return
	}
	w.Buf = appendLine(w.Buf, ',', text)
}

// AppendDouble appends f as Redis prints a double: %.17g, and "inf", "-inf",
// "nan".
func AppendDouble(dst []byte, f float64) []byte {
	switch {
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	case math.IsNaN(f):
		return append(dst, "nan"...)
	}
	return strconv.AppendFloat(dst, f, 'g', 17, 64)
}

// Bool appends a truth value (RESP2: the integer 1 or 0).
func (w *Writer) Bool(v bool) {
	switch {
	case w.Proto == 3 && v:
		w.Buf = append(w.Buf, "#t\r\n"...)
	case w.Proto == 3:
		w.Buf = append(w.Buf, "#f\r\n"...)
	case v:
		w.Buf = append(w.Buf, ":1\r\n"...)
	default:
		w.Buf = append(w.Buf, ":0\r\n"...)
	}
}

// BigNumber appends an integer of any size, given in decimal (RESP2: a bulk
// string).
func (w *Writer) BigNumber(s string) {
	if w.Proto != 3 {
		w.BulkString(s)
		return
	}
	w.Buf = appendLine(w.Buf, '(', s)
}

// Verbatim appends a text of a format named by exactly three bytes, "txt" or
// "mkd" (RESP2: a bulk string without the format). A shorter format is padded
// with spaces, a longer one cut.
func (w *Writer) Verbatim(format, s string) {
	if w.Proto != 3 {
		w.BulkString(s)
		return
	}
	b := appendHeader(w.Buf, '=', len(s)+4)
	f := [4]byte{' ', ' ', ' ', ':'}
	copy(f[:3], format)
	b = append(b, f[:]...)
	b = append(b, s...)
	w.Buf = append(b, '\r', '\n')
}

// Value appends v, which came from a ReplyParser, in the Writer's protocol
// version. A map, set or other RESP3 value takes its RESP2 form where needed.
func (w *Writer) Value(v Value) {
	switch v.Kind {
	case SimpleString:
		w.Buf = appendLine(w.Buf, '+', v.Str)
	case Error:
		w.Buf = appendLine(w.Buf, '-', v.Str)
	case Integer:
		w.Int(v.Int)
	case Bulk:
		w.Bulk(v.Str)
	case Double:
		w.Double(v.Float)
	case Boolean:
		w.Bool(v.Int != 0)
	case BigNumber:
		w.BigNumber(string(v.Str))
	case Verbatim:
		w.Verbatim(string(v.Format[:]), string(v.Str))
	case Array:
		w.Array(len(v.Elems))
	case Set:
		w.Set(len(v.Elems))
	case Push:
		w.Push(len(v.Elems))
	case Map:
		w.Map(len(v.Elems) / 2)
	default:
		w.Null()
	}
	for i := range v.Elems {
		w.Value(v.Elems[i])
	}
}
