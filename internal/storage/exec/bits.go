package exec

import (
	"math/bits"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Bit 0 of a value is the highest bit of its first byte; what lies beyond the
// end counts as zero.

// bitOffset parses the place of a bit and answers if there is none. With width
// above 0 an offset of the form #n counts fields of that many bits.
func (c *Call) bitOffset(arg []byte, width int64) (int64, bool) {
	hash := width > 0 && len(arg) > 0 && arg[0] == '#'
	if hash {
		arg = arg[1:]
	}
	n, ok := resp.ParseInt(arg)
	if ok && hash {
		hi, lo := bits.Mul64(uint64(n), uint64(width))
		ok = n >= 0 && hi == 0 && lo < 8*protoMaxBulkLen
		n = int64(lo)
	}
	if !ok || n < 0 || n>>3 >= protoMaxBulkLen {
		c.W.Error(errBitOffset)
		return 0, false
	}
	return n, true
}

// setBit: SETBIT key offset value
func setBit(c *Call) {
	at, ok := c.bitOffset(c.Args[2], 0)
	if !ok {
		return
	}
	on, ok := resp.ParseInt(c.Args[3])
	if !ok || on&^1 != 0 {
		c.W.Error(errBitValue)
		return
	}
	var x engine.String
	if !c.openString(&x, toEdit) {
		return
	}
	index, shift := int(at>>3), 7-uint(at&7)
	var b [1]byte
	x.ReadAt(b[:], index)
	old := int64(b[0] >> shift & 1)
	b[0] = b[0]&^(1<<shift) | byte(on)<<shift
	if (old == on && index < x.Size) || c.writeAt(&x, b[:], index, opSetBit) {
		c.W.Int(old)
	}
}

// getBit: GETBIT key offset
func getBit(c *Call) {
	at, ok := c.bitOffset(c.Args[2], 0)
	if !ok {
		return
	}
	var x engine.String
	if !c.openString(&x, toRead) {
		return
	}
	var b [1]byte
	x.ReadAt(b[:], int(at>>3))
	c.W.Int(int64(b[0] >> (7 - uint(at&7)) & 1))
}

// bitRange is a part of a value that BITCOUNT and BITPOS look at.
type bitRange struct {
	start, end int64 // both count; of bytes, or of bits
	bit        bool
	endGiven   bool
}

// parse reads [start [end [BYTE | BIT]]] and answers if it is wrong.
func (r *bitRange) parse(c *Call, args [][]byte) bool {
	var ok bool
	if len(args) > 3 {
		c.W.Error(errSyntax)
		return false
	}
	r.end = -1
	if len(args) > 0 {
		if r.start, ok = c.integer(args[0]); !ok {
			return false
		}
	}
	if len(args) > 2 && !r.unit(c, args[2]) {
		return false
	}
	if len(args) > 1 {
		r.endGiven = true
		if r.end, ok = c.integer(args[1]); !ok {
			return false
		}
	}
	return true
}

func (r *bitRange) unit(c *Call, arg []byte) bool {
	switch {
	case is(arg, "BIT"):
		r.bit = true
	case !is(arg, "BYTE"):
		c.W.Error(errSyntax)
		return false
	}
	return true
}

// bits turns the range into bits [from, to) of a value of size bytes; nothing
// is left if from is not below to.
func (r *bitRange) bits(size int64) (from, to int64) {
	if r.bit {
		return clampRange(r.start, r.end, size*8)
	}
	from, to = clampRange(r.start, r.end, size)
	return from * 8, to * 8
}

// bitCount: BITCOUNT key [start end [BYTE | BIT]]
func bitCount(c *Call) {
	var x engine.String
	if !c.openString(&x, toRead) {
		return
	}
	if !x.Found() {
		c.W.Int(0)
		return
	}
	args := c.Args[2:]
	if len(args) == 1 || len(args) > 3 {
		c.W.Error(errSyntax)
		return
	}
	r := bitRange{end: -1}
	if len(args) > 0 && !r.parse(c, args[:2]) {
		return
	}
	if len(args) > 0 && r.start < 0 && r.end < 0 && r.start > r.end { // the unit is not looked at then
		c.W.Int(0)
		return
	}
	if len(args) == 3 && !r.unit(c, args[2]) {
		return
	}
	from, to := r.bits(int64(x.Size))
	ones := int64(0)
	eachBits(&x, from, to, func(piece []byte, _, from, to int64) bool {
		ones += countBits(piece, from, to)
		return true
	})
	c.W.Int(ones)
}

// eachBits passes the pieces of a string that have the bits [from, to) to visit, until that returns
// false. visit gets the place of the piece's first bit, and the range within the piece.
func eachBits(x *engine.String, from, to int64, visit func(piece []byte, first, from, to int64) bool) {
	next := from &^ 7
	x.Each(int(from>>3), int((to+7)>>3), func(piece []byte) bool {
		first := next
		next += 8 * int64(len(piece))
		return visit(piece, first, max(from, first)-first, min(to, next)-first)
	})
}

// countBits counts the ones in [from, to).
func countBits(v []byte, from, to int64) int64 {
	if from >= to {
		return 0
	}
	first, last := from>>3, (to-1)>>3
	head := byte(0xff) >> uint(from&7)
	tail := byte(0xff) << uint(7-(to-1)&7)
	if first == last {
		return int64(bits.OnesCount8(v[first] & head & tail))
	}
	n := bits.OnesCount8(v[first]&head) + bits.OnesCount8(v[last]&tail)
	ones, done := countVectors(v[first+1 : last])
	n += ones
	v = v[first+1+int64(done) : last]
	for ; len(v) > len(stride{}); v = v[len(stride{}):] {
		four := (*stride)(v)
		n += bits.OnesCount64(word(four[0:])) + bits.OnesCount64(word(four[8:]))
		n += bits.OnesCount64(word(four[16:])) + bits.OnesCount64(word(four[24:]))
	}
	for ; len(v) >= 8; v = v[8:] {
		n += bits.OnesCount64(word(v))
	}
	for _, b := range v {
		n += bits.OnesCount8(b)
	}
	return int64(n)
}

// bitPos: BITPOS key bit [start [end [BYTE | BIT]]]
func bitPos(c *Call) {
	bit, ok := c.integerIn(c.Args[2], 0, 1, errBitArgument)
	if !ok {
		return
	}
	var x engine.String
	if !c.openString(&x, toRead) {
		return
	}
	if !x.Found() { // an endless row of zeros
		c.W.Int(-bit)
		return
	}
	var r bitRange
	if !r.parse(c, c.Args[3:]) {
		return
	}
	size := int64(x.Size)
	from, to := r.bits(size)
	if from >= to {
		c.W.Int(-1)
		return
	}
	at := int64(-1)
	eachBits(&x, from, to, func(piece []byte, first, from, to int64) bool {
		if i := findBit(piece, from, to, byte(bit)); i >= 0 {
			at = first + i
		}
		return at < 0
	})
	if at < 0 && bit == 0 && !r.endGiven {
		at = size * 8 // the first zero of those that follow the value
	}
	c.W.Int(at)
}

// findBit returns the place of the first bit in [from, to) that is equal to
// bit, or -1.
func findBit(v []byte, from, to int64, bit byte) int64 {
	flip := bit - 1 // all ones when zeros are searched
	i, last := from>>3, (to-1)>>3
	if b := (v[i] ^ flip) & (0xff >> uint(from&7)); b != 0 {
		return within(i*8+int64(bits.LeadingZeros8(b)), to)
	}
	var skip uint64 // eight bytes without such a bit
	if bit == 0 {
		skip = ^uint64(0)
	}
	for i++; i+8 <= last && word(v[i:]) == skip; i += 8 {
	}
	for ; i <= last; i++ {
		if b := v[i] ^ flip; b != 0 {
			return within(i*8+int64(bits.LeadingZeros8(b)), to)
		}
	}
	return -1
}

func within(at, to int64) int64 {
	if at >= to {
		return -1
	}
	return at
}
