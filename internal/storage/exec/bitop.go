package exec

import (
	"crypto/subtle"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// word reads eight bytes; their order does not matter to those who call it.
func word(b []byte) uint64 { return binary.LittleEndian.Uint64(b) }

// stride is what one turn of a loop over a bitmap takes: four words share one check of bounds.
type stride = [32]byte

// bitResults has empty buffers for the results of BITOP.
var bitResults = sync.Pool{New: func() any { return new([]byte) }}

// bitOp: BITOP AND | OR | XOR | NOT destkey key [key ...]. Shorter values count
// as filled up with zeros.
func bitOp(c *Call) {
	var op func(dst, src []byte)
	switch name := c.Args[1]; {
	case is(name, "AND"):
		op = bitAnd
	case is(name, "OR"):
		op = bitOr
	case is(name, "XOR"):
		op = bitXor
	case is(name, "NOT"):
		if len(c.Args) != 4 {
			c.W.Error(errBitOpNot)
			return
		}
	default:
		c.W.Error(errSyntax)
		return
	}
	size, ok := c.longestString(c.Args[3:])
	dest := c.Args[2]
	if !ok || !c.fits(dest, int64(size)) {
		return
	}

	var result []byte
	switch mark := len(c.W.Buf); {
	case size <= resp.LargeReply:
		room := bitResults.Get().(*[]byte)
		defer bitResults.Put(room)
		*room = slices.Grow(*room, size)
		result = (*room)[:size]
	case c.W.Reserve(mark, size): // so it counts towards the limit of all buffers
		result = c.W.Buf[mark : mark+size]
	default:
		return
	}

	var x engine.String
	c.Tx.FindString(&x, c.Args[3], toRead)
	x.ReadAt(result, 0)
	if op == nil {
		bitNot(result)
	}

	for _, key := range c.Args[4:] {
		c.Tx.FindString(&x, key, toRead)
		rest := result
		x.Each(0, size, func(piece []byte) bool {
			op(rest[:len(piece)], piece)
			rest = rest[len(piece):]
			return true
		})
		op(rest, nil)
	}

	if size == 0 {
		c.remove(dest)
		c.W.Int(0)
		return
	}
	if c.putBitmap(dest, result, 0) {
		c.announceSet(dest, 0)
		c.W.Int(int64(size))
	}
}

// longestString returns the greatest length among keys. It answers if one of them is a collection.
func (c *Call) longestString(keys [][]byte) (size int, ok bool) {
	for _, key := range keys {
		stat, _ := c.Tx.Glance(key)
		if stat.Type != engine.TypeString {
			c.W.Error(errWrongType)
			return 0, false
		}
		size = max(size, stat.Size)
	}

	return size, true
}

// The operations write to dst, which is at least as long as src.

func bitAnd(dst, src []byte) {
	clear(dst[len(src):])
	i := andVectors(dst, src)
	for ; i+len(stride{}) <= len(src); i += len(stride{}) {
		to := (*stride)(dst[i : i+len(stride{})])
		from := (*stride)(src[i : i+len(stride{})])
		binary.LittleEndian.PutUint64(to[0:], word(to[0:])&word(from[0:]))
		binary.LittleEndian.PutUint64(to[8:], word(to[8:])&word(from[8:]))
		binary.LittleEndian.PutUint64(to[16:], word(to[16:])&word(from[16:]))
		binary.LittleEndian.PutUint64(to[24:], word(to[24:])&word(from[24:]))
	}
	for ; i < len(src); i++ {
		dst[i] &= src[i]
	}
}

func bitOr(dst, src []byte) {
	i := orVectors(dst, src)
	for ; i+len(stride{}) <= len(src); i += len(stride{}) {
		to := (*stride)(dst[i : i+len(stride{})])
		from := (*stride)(src[i : i+len(stride{})])
		binary.LittleEndian.PutUint64(to[0:], word(to[0:])|word(from[0:]))
		binary.LittleEndian.PutUint64(to[8:], word(to[8:])|word(from[8:]))
		binary.LittleEndian.PutUint64(to[16:], word(to[16:])|word(from[16:]))
		binary.LittleEndian.PutUint64(to[24:], word(to[24:])|word(from[24:]))
	}
	for ; i < len(src); i++ {
		dst[i] |= src[i]
	}
}

func bitXor(dst, src []byte) { subtle.XORBytes(dst, dst, src) }

func bitNot(dst []byte) {
	i := 0
	for ; i+8 <= len(dst); i += 8 {
		binary.LittleEndian.PutUint64(dst[i:], ^word(dst[i:]))
	}
	for ; i < len(dst); i++ {
		dst[i] = ^dst[i]
	}
}
