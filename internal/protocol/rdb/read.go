package rdb

import (
	"encoding/binary"
	"errors"
	"math"
	"strconv"
)

// input is bytes that are being read. After an error it gives zeros.
type input struct {
	rest []byte
	err  *error // shared with the inputs within it
}

func (in *input) fail(err error) {
	if *in.err == nil {
		*in.err = err
	}
}

func (in *input) ok() bool { return *in.err == nil }

func (in *input) take(n uint64) []byte {
	if n > uint64(len(in.rest)) || !in.ok() {
		in.fail(ErrDamaged)
		return nil
	}
	taken := in.rest[:n:n]
	in.rest = in.rest[n:]
	return taken
}

// little and big read an unsigned number of n bytes in that byte order.
func (in *input) little(n uint64) uint64 {
	var b [8]byte
	copy(b[:], in.take(n))
	return binary.LittleEndian.Uint64(b[:])
}

func (in *input) big(n uint64) uint64 {
	var b [8]byte
	copy(b[8-n:], in.take(n))
	return binary.BigEndian.Uint64(b[:])
}

func (in *input) signed(n uint64) int64 {
	return int64(in.little(n)) << (64 - 8*n) >> (64 - 8*n)
}

// length reads a number, or the number of a string's special encoding.
func (in *input) length() (n uint64, special bool) {
	if rest := in.rest; len(rest) > 0 && rest[0] < 0x40 && in.ok() { // that of most elements
		in.rest = rest[1:]
		return uint64(rest[0]), false
	}

	switch b := in.little(1); {
	case b < 0x40 || b >= 0xc0:
		return b & 0x3f, b >= 0xc0
	case b < 0x80:
		return b&0x3f<<8 | in.little(1), false
	case b == 0x80:
		return in.big(4), false
	case b == 0x81:
		return in.big(8), false
	}
	in.fail(ErrDamaged)
	return 0, false
}

func (in *input) number() uint64 {
	n, special := in.length()
	if special {
		in.fail(ErrDamaged)
	}
	return n
}

// walk is one pass over a payload.
type walk struct {
	input
	typ    Type
	each   func(*Element) bool
	room   int // bytes that may still be unpacked
	count  int
	fault  error
	e      Element
	digits [3][20]byte // of the numbers that stand for the strings of an element
}

// errStopped ends a walk at the caller's wish.
var errStopped = errors.New("stopped")

// Each calls each for the elements in their stored order, until it returns false. An element is
// borrowed for the call. limit bounds the bytes that compressed strings may add up to. After an error
// some elements may have been given, so call it with a nil each first.
func (p Payload) Each(limit int, each func(*Element) bool) error {
	w := &walk{typ: p.Type(), each: each, room: limit}
	w.input = input{p.body, &w.fault}
	w.value(p)
	switch {
	case w.fault == errStopped:
		return nil
	case len(w.rest) > 0 || w.count == 0: // a server has no empty collection
		w.fail(ErrDamaged)
	}
	return w.fault
}

// emit passes w.e on.
func (w *walk) emit() {
	w.count++
	switch {
	case !w.ok():
	case math.IsNaN(w.e.Score) || w.e.Deadline < 0:
		w.fail(ErrDamaged)
	case w.each != nil && !w.each(&w.e):
		w.fail(errStopped)
	}
}

// text reads a string, which is the i-th of its element.
func (w *walk) text(i int) []byte {
	n, special := w.length()
	switch {
	case !special:
		return w.take(n)
	case n <= 2:
		return w.decimal(i, w.signed(1<<n))
	case n == 3:
		return w.compressed()
	}
	w.fail(ErrDamaged)
	return nil
}

func (w *walk) decimal(i int, n int64) []byte { return strconv.AppendInt(w.digits[i][:0], n, 10) }

func (w *walk) compressed() []byte {
	packedSize, size := w.number(), w.number()
	packed := w.take(packedSize)
	switch {
	case !w.ok() || size > packedSize*maxExpansion:
		w.fail(ErrDamaged)
	case size > uint64(w.room):
		w.fail(ErrTooLarge)
	default:
		w.room -= int(size)
		text, ok := UnpackLZF(packed, int(size))
		if ok {
			return text
		}
		w.fail(ErrDamaged)
	}
	return nil
}

// times reads a count, and does something that often.
func (w *walk) times(do func()) {
	for n := w.number(); n > 0 && w.ok(); n-- {
		do()
	}
}

func (w *walk) value(p Payload) {
	switch p.encoding {
	case encString:
		w.e.Member = w.text(0)
		w.emit()
	case encList, encSet, encHash, encSortedSetText, encSortedSet, encTimedDraft:
		w.times(func() { w.plain(p, 1) })
	case encTimed:
		earliest := w.signed(8)
		w.times(func() { w.plain(p, earliest) })
	case encZipmap:
		w.zipmap()
	case encIntset:
		w.intset()
	case encListZiplist:
		w.ziplist(1)
	case encSortedZiplist, encHashZiplist:
		w.ziplist(2)
	case encQuicklist:
		w.times(func() { w.ziplist(1) })
	case encQuicklist2:
		w.times(w.listNode)
	case encSetListpack:
		w.listpack(1)
	case encSortedListpack, encHashListpack:
		w.listpack(2)
	case encTimedListpack:
		w.take(8) // the earliest deadline
		w.listpack(3)
	case encTimedListpackDraft:
		w.listpack(3)
	default:
		w.fail(ErrType)
	}
}

// plain reads an element that is not packed. Redis counts a field's deadline from 1 at earliest.
func (w *walk) plain(p Payload, earliest int64) {
	e := &w.e
	if p.encoding == encTimed || p.encoding == encTimedDraft && !p.valkey {
		e.Deadline = int64(w.number())
		if e.Deadline != 0 {
			e.Deadline += earliest - 1
		}
	}
	e.Member = w.text(0)
	switch {
	case w.typ == Hash:
		e.Value = w.text(1)
	case p.encoding == encSortedSet:
		e.Score = math.Float64frombits(w.little(8))
	case p.encoding == encSortedSetText:
		e.Score = w.textScore()
	}
	if p.encoding == encTimedValkey && p.valkey {
		switch at := w.signed(8); at {
		case noDeadlineValkey:
			e.Deadline = 0
		case 0:
			e.Deadline = 1
		default:
			e.Deadline = at
		}
	}
	w.emit()
}

const noDeadlineValkey = -1

func (w *walk) textScore() float64 {
	switch size := w.little(1); size {
	case 253:
		return math.NaN()
	case 254:
		return math.Inf(1)
	case 255:
		return math.Inf(-1)
	default:
		return w.score(w.take(size))
	}
}

func (w *walk) score(text []byte) float64 {
	f, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		w.fail(ErrDamaged)
	}
	return f
}

// listNode reads one item that was too large for a listpack, or a listpack.
func (w *walk) listNode() {
	const single, packed = 1, 2
	switch w.number() {
	case single:
		w.e.Member = w.text(0)
		w.emit()
	case packed:
		w.listpack(1)
	default:
		w.fail(ErrDamaged)
	}
}
