package collection

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// A run is entries one after another. The packed form has one, and so has each leaf of a tree.

// shape says which parts the entries of a run have.
type shape struct{ named, valued bool }

var shapes = [...]shape{Hash: {true, true}, Set: {named: true}, SortedSet: {true, true}, List: {valued: true}}

// entry is an element as it is stored. A score is a value, and so is an item of a list.
type entry struct {
	name, value []byte
	deadline    int64
	outside     bool // value is the number of the page that has it
}

// The length of a value is stored with two flags below it.
const (
	valueTimed = 1 << iota
	valueOutside
	valueShift = iota

	deadlineBytes = 6
)

func (e *entry) page() uint32 { return binary.LittleEndian.Uint32(e.value) }

// number reads the varint at run[at:] and returns where it ends.
func number(run []byte, at int) (n, end int) {
	for shift := 0; ; shift += 7 {
		b := run[at]
		at++
		if b < 0x80 {
			return n | int(b)<<(shift&63), at
		}
		n |= int(b&0x7f) << (shift & 63)
	}
}

// numberBytes returns the length of a varint.
func numberBytes(n int) int { return (bits.Len(uint(n)|1) + 6) / 7 }

// valueBytes returns what a value of n bytes takes in a run.
func valueBytes(n int) int { return numberBytes(n<<valueShift) + n }

// read decodes the entry at run[at:] and returns where it ends.
func (s shape) read(run []byte, at int, e *entry) int {
	if s.named {
		n, from := number(run, at)
		at = from + n
		e.name = run[from:at]
	}
	if !s.valued {
		return at
	}
	n, from := number(run, at)
	at = from + n>>valueShift
	e.value, e.outside, e.deadline = run[from:at], n&valueOutside != 0, 0
	if n&valueTimed == 0 {
		return at
	}
	e.deadline = int64(binary.LittleEndian.Uint32(run[at:])) | int64(binary.LittleEndian.Uint16(run[at+4:]))<<32
	return at + deadlineBytes
}

// skip returns where count entries from run[at:] on end.
func (s shape) skip(run []byte, at, count int) int {
	if count > shortRun && s.named != s.valued {
		at, _ = s.skipSingles(run, at, count)
		return at
	}
	for range count {
		if s.named {
			n, from := number(run, at)
			at = from + n
		}
		if s.valued {
			at = skipValue(run, at)
		}
	}
	return at
}

func skipValue(run []byte, at int) int {
	n, from := number(run, at)
	return from + n>>valueShift + n&valueTimed*deadlineBytes
}

// find returns where the entry of a name begins, or -1, and how many lie before it.
func (s shape) find(run, name []byte) (at, index int) {
	// Names tend to share their beginning, so the last byte tells most of them apart.
	last := byte(0)
	if len(name) > 0 {
		last = name[len(name)-1]
	}
	for ; at < len(run); index++ {
		n, from := number(run, at)
		end := from + n
		if n == len(name) && run[end-1] == last && string(run[from:end]) == string(name) {
			return at, index
		}
		if s.valued {
			end = skipValue(run, end)
		}
		at = end
	}
	return -1, index
}

// encode appends an entry.
func (s shape) encode(dst []byte, e *entry) []byte {
	if s.named {
		dst = append(binary.AppendUvarint(dst, uint64(len(e.name))), e.name...)
	}
	if !s.valued {
		return dst
	}
	n := uint64(len(e.value)) << valueShift
	if e.outside {
		n |= valueOutside
	}
	if e.deadline == 0 {
		return append(binary.AppendUvarint(dst, n), e.value...)
	}
	dst = append(binary.AppendUvarint(dst, n|valueTimed), e.value...)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(e.deadline))
	return binary.LittleEndian.AppendUint16(dst, uint16(e.deadline>>32))
}

// encodeScore writes a whole number in as few bytes as it needs, and any other in all eight.
// Minus zero becomes zero.
func encodeScore(room *[8]byte, score float64) []byte {
	if math.Abs(score) > 1<<53 || score != math.Trunc(score) {
		return binary.LittleEndian.AppendUint64(room[:0], math.Float64bits(score))
	}
	n := int64(score)
	b := room[:0]
	for zigzag := uint64(n<<1 ^ n>>63); zigzag != 0; zigzag >>= 8 {
		b = append(b, byte(zigzag))
	}
	return b
}

const scoreBytes = 8 // at most

// scoreOfWord is decodeScore for the lowest n bytes of a word.
func scoreOfWord(word uint64, n int) float64 {
	if n == scoreBytes {
		return math.Float64frombits(word)
	}
	zigzag := word & (1<<(8*n&63) - 1)
	return float64(int64(zigzag>>1) ^ -int64(zigzag&1))
}

func decodeScore(b []byte) float64 {
	if len(b) == 8 {
		return math.Float64frombits(binary.LittleEndian.Uint64(b))
	}
	zigzag := uint64(0)
	for i := len(b) - 1; i >= 0; i-- {
		zigzag = zigzag<<8 | uint64(b[i])
	}
	return float64(int64(zigzag>>1) ^ -int64(zigzag&1))
}
