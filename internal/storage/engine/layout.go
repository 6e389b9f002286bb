package engine

import (
	"bytes"
	"encoding/binary"
	"math"
	"unsafe"
)

// This file defines the bytes of records and index pages. Warm files contain them as they are,
// so any change needs a new fileVersion.

// A record is a header of two little-endian words, the extension and the deadline if it has them,
// the key and the value; a large record has the length of its value and the
// first block of a chain in place of key and value (chain.go). It is padded to
// the arena's unit. A dead record is one word: deadBit and its size in units.
//
//	word 0: dead 1 | large 1 | form 2 | frequency 2 | last access 10 | length of the value 16
//	word 1: length of the key 18 | slot 14
//	extension: tag of the database 10 | paged 1 | type 3 | form 2
//
// A string of database 0 has no extension. Any other record has formExtended in its header, and the
// form of its deadline in the extension.
const (
	headBytes = 8
	extBytes  = 2
	typeShift = 2
	typeBits  = 3
	pagedBit  = 1 << (typeShift + typeBits) // the value names a body: paged_record.go
	tagShift  = typeShift + typeBits + 1
	maxBody   = headBytes + extBytes + 8 // see record.body

	deadBit   = 1 << 31
	largeBit  = 1 << 30
	formShift = 28
	formMask  = 3 << formShift
	freqShift = 26
	timeShift = 16
	timeBits  = freqShift - timeShift
	vlenMask  = 1<<timeShift - 1

	maxFreq   = 3
	largeBody = 8

	// Overhead is what every entry is charged beside its padded key, value and
	// deadline: the record's header and its place in the index at an average
	// load.
	Overhead = headBytes + indexCharge
	// indexCharge is a place in a bucket (1/12 of 64 bytes) at the average load
	// of pages between two splits.
	indexCharge = 8

	slotBits = 14
	// maxKeyLimit keeps a key's length in the bits that the header has for it.
	maxKeyLimit = 1<<(32-slotBits) - 1
)

// How a deadline is stored: not at all, the lower 32 bits of it, which the
// shard's era completes, or whole.
const (
	formNone = iota
	formShort
	formLong
	formExtended // in a header only
)

var formBytes = [4]int{0, 4, 8, 0}

// record is a decoded header with the place it was read from.
type record struct {
	p      unsafe.Pointer
	lo, hi uint32
}

func read32(p unsafe.Pointer) uint32     { return binary.LittleEndian.Uint32((*[4]byte)(p)[:]) }
func write32(p unsafe.Pointer, v uint32) { binary.LittleEndian.PutUint32((*[4]byte)(p)[:], v) }
func read64(p unsafe.Pointer) uint64     { return binary.LittleEndian.Uint64((*[8]byte)(p)[:]) }
func write64(p unsafe.Pointer, v uint64) { binary.LittleEndian.PutUint64((*[8]byte)(p)[:], v) }

// view returns n bytes from byte off after p on. An empty value may end with the arena's
// memory: no pointer behind that is made.
func view(p unsafe.Pointer, off, n int) []byte {
	if n == 0 {
		off = 0
	}
	return unsafe.Slice((*byte)(unsafe.Add(p, off)), n)
}

// record reads the header of a live record.
func (a *memory) record(l loc) record {
	p := a.At(l, headBytes)
	w := read64(p)
	return record{p, uint32(w), uint32(w >> 32)}
}

// deadBytes returns the size of the record at l if it is dead, and otherwise 0. A walk must ask before it
// reads a header: a dead record may be only half as long as one, and the memory may end behind it.
func (a *memory) deadBytes(l loc) uint32 {
	word := read32(a.At(l, 4))
	if word&deadBit == 0 {
		return 0
	}

	return word &^ deadBit << a.Unit
}

func (r record) klen() int    { return int(r.hi >> slotBits) }
func (r record) slot() uint16 { return uint16(r.hi & (Slots - 1)) }
func (r record) large() bool  { return r.lo&largeBit != 0 }
func (r record) freq() int    { return int(r.lo >> freqShift & 3) }

func (r record) extended() bool { return r.lo&formMask == formMask }

// extension returns 0 for a record without one.
func (r record) extension() uint16 {
	if !r.extended() {
		return 0
	}
	return binary.LittleEndian.Uint16((*[extBytes]byte)(unsafe.Add(r.p, headBytes))[:])
}

func (r record) tag() dbTag { return dbTag(r.extension() >> tagShift) }

// typ returns the type of the entry, which a compressed record has in its value: compress_record.go.
func (r record) typ() Type {
	if r.lo&formMask != formMask {
		return TypeString
	}
	b := *(*byte)(unsafe.Add(r.p, headBytes))
	if b&compressedBits == compressedBits {
		b = *(*byte)(unsafe.Add(r.p, headBytes+extBytes+uint32(b&3)*4+r.hi>>slotBits))
	}
	return Type(b >> typeShift % MaxTypes)
}

func (r record) paged() bool {
	return r.extended() && *(*byte)(unsafe.Add(r.p, headBytes))&pagedBit != 0
}

// form says how the deadline is stored.
func (r record) form() int {
	form := r.lo >> formShift & 3
	if form == formExtended {
		form = uint32(*(*byte)(unsafe.Add(r.p, headBytes)) & 3)
	}
	return int(form)
}

// head is where the deadline begins.
func (r record) head() int {
	if r.extended() {
		return headBytes + extBytes
	}
	return headBytes
}

// body is where the key begins. It is found by a branch, which a processor guesses,
// so it can fetch key and value before the header has arrived.
func (r record) body() int {
	switch r.lo & formMask {
	case 0:
		return headBytes
	case formMask:
		return headBytes + extBytes + formBytes[*(*byte)(unsafe.Add(r.p, headBytes))&3]
	}
	return headBytes + formBytes[r.lo>>formShift&3]
}

func (r record) vlen() int {
	if r.large() {
		return int(read32(unsafe.Add(r.p, r.body())))
	}
	return int(r.lo & vlenMask)
}

// chain returns the first block of a large record.
func (r record) chain() uint32 { return read32(unsafe.Add(r.p, r.body()+4)) }

// inline returns the key and value of a record that is not large.
func (r record) inline() (key, value []byte) {
	n := r.klen()
	b := view(r.p, r.body(), n+int(r.lo&vlenMask))
	return b[:n:n], b[n:len(b):len(b)]
}

// sizeOf returns the padded bytes of a record in its segment.
func (a *memory) sizeOf(r record) int {
	if r.large() {
		return a.Pad(r.body() + largeBody)
	}
	return a.Pad(r.body() + r.klen() + int(r.lo&vlenMask))
}

// charge returns what a record is charged whose key begins at body.
func (a *memory) charge(body, klen, vlen int) int64 {
	return int64(indexCharge + a.Pad(body+klen+vlen))
}

func (a *memory) chargeOf(r record) int64 { return a.charge(r.body(), r.klen(), r.vlen()) }

func (r record) setFreq(f int) {
	write32(r.p, r.lo&^(3<<freqShift)|uint32(f)<<freqShift)
}

// expired follows Redis: a key is gone when now is past its deadline, so it
// still lives in the millisecond of the deadline itself.
func expired(deadline, now int64) bool { return deadline != 0 && now > deadline }

// records is what it takes to read the records of a shard, wherever they are linked.
type records struct {
	e   *Engine
	era int64 // ms: what short deadlines are relative to; no live one is before it
}

// formOf returns the shortest form that holds a deadline exactly.
func (rs *records) formOf(deadline int64) int {
	switch {
	case deadline == 0:
		return formNone
	case deadline >= rs.era && deadline-rs.era <= math.MaxUint32:
		return formShort
	}
	return formLong
}

func (rs *records) deadline(r record) int64 {
	form, at := r.lo>>formShift&3, unsafe.Add(r.p, headBytes)
	if form == formExtended {
		form, at = uint32(*(*byte)(at)&3), unsafe.Add(at, extBytes)
	}
	switch form {
	case formShort:
		return rs.era + int64(read32(at)-uint32(rs.era))
	case formLong:
		return int64(read64(at))
	}
	return 0
}

// writeExtension gives the record at p the type and the tag of w, if it is extended.
func writeExtension(p unsafe.Pointer, w *write) {
	if w.head > headBytes {
		extension := uint16(w.tag)<<tagShift | uint16(w.typ%MaxTypes)<<typeShift | uint16(w.form)
		if w.paged {
			extension |= pagedBit
		}
		binary.LittleEndian.PutUint16((*[extBytes]byte)(unsafe.Add(p, headBytes))[:], extension)
	}
}

func writeDeadline(p unsafe.Pointer, w *write) {
	switch w.form {
	case formShort:
		write32(unsafe.Add(p, w.head), uint32(w.deadline))
	case formLong:
		write64(unsafe.Add(p, w.head), uint64(w.deadline))
	}
}

// is reports whether r holds a key, whose length is its own.
func (rs *records) is(r record, tag dbTag, key []byte) bool {
	if r.tag() != tag {
		return false
	}
	if r.large() {
		return bytes.Equal(rs.key(r), key)
	}
	return string(view(r.p, r.body(), len(key))) == string(key)
}

// key returns the key of a record, borrowed until the next mutation.
func (rs *records) key(r record) []byte {
	if r.large() {
		return rs.e.arena.flat(r.chain(), 0, r.klen())
	}
	return view(r.p, r.body(), r.klen())
}

// value returns the value of a record, borrowed until the next mutation. That
// of a large record is a copy if it does not lie in one run.
func (s *shard) value(r record) []byte {
	if s.uses != nil && r.compressed() {
		return s.decoded(r)
	}
	if r.large() {
		return s.e.arena.flat(r.chain(), r.klen(), r.vlen())
	}
	return view(r.p, r.body()+r.klen(), int(r.lo&vlenMask))
}

func (rs *records) hashOf(r record) uint64 {
	if r.lo&largeBit == 0 && !r.extended() { // without a call: eviction and growth hash every record
		return rs.e.hash.sum(view(r.p, headBytes+formBytes[r.lo>>formShift&3], r.klen()))
	}
	return rs.e.hash.sum(rs.key(r)) ^ salt(r.tag())
}

// The time of the last access is kept in steps of a second, modulo 2^timeBits.
func tickOf(now int64) uint32 { return uint32(now/1000) & (1<<timeBits - 1) }

func lastAccess(r record, now int64) int64 {
	return now - 1000*int64((tickOf(now)-r.lo>>timeShift)&(1<<timeBits-1))
}

// accessed returns the first word of a record after an access: a saturating count
// and the time.
func accessed(lo, tick uint32) uint32 {
	if lo&(maxFreq<<freqShift) != maxFreq<<freqShift {
		lo += 1 << freqShift
	}
	return lo&^(1<<freqShift-1<<timeShift) | tick<<timeShift
}

// hit records an access.
func (r record) hit(tick uint32) {
	if lo := accessed(r.lo, tick); lo != r.lo {
		write32(r.p, lo)
	}
}

// An index page is one block of 64-byte buckets (Dash: Lu et al. 2020): 12 tags
// of one byte, four bytes of meta data, 12 locations. A key's home bucket is a
// monotone function of its hash, so a page is ordered by hash bucket by bucket;
// a key that finds its home full goes to the next bucket, or to the stash, the
// last bucket (of small pages) or buckets. Home buckets count those keys, so a
// search that ends at home knows it.
const (
	bucketBytes = 64
	ways        = 12
	metaAt      = 12 // next: displaced, 13: stashed; of bucket 0 also 14: depth, of bucket 1 14 and 15: number of keys
	locsAt      = 16
	lowBits     = 0x0101010101010101
)

// page is a page of the index; all of it is guarded by the shard's lock.
type page struct {
	p     unsafe.Pointer
	homes uint32 // buckets that are homes
	stash uint32 // buckets behind them
}

func (a *memory) page(block uint32) page {
	return page{a.BlockAt(block), a.homes, a.stash}
}

func stashOf(buckets uint32) uint32 { return (buckets + 15) / 16 }

func (g page) byteAt(bucket, off uint32) *byte {
	return (*byte)(unsafe.Add(g.p, bucket*bucketBytes+off))
}

func (g page) depth() uint8             { return *g.byteAt(0, metaAt+2) }
func (g page) setDepth(d uint8)         { *g.byteAt(0, metaAt+2) = d }
func (g page) displaced(b uint32) *byte { return g.byteAt(b, metaAt) }
func (g page) stashed(b uint32) *byte   { return g.byteAt(b, metaAt+1) }

func (g page) count() int {
	return int(*g.byteAt(1, metaAt+2)) | int(*g.byteAt(1, metaAt+3))<<8
}

func (g page) add(n int) {
	n += g.count()
	*g.byteAt(1, metaAt+2), *g.byteAt(1, metaAt+3) = byte(n), byte(n>>8)
}

func (g page) capacity() int { return int(g.homes+g.stash) * ways }

func (g page) clear(depth uint8) {
	clear(view(g.p, 0, int(g.homes+g.stash)*bucketBytes))
	g.setDepth(depth)
}

func (g page) loc(bucket, way uint32) loc {
	return loc(read32(unsafe.Add(g.p, bucket*bucketBytes+locsAt+way*4)))
}

func (g page) put(bucket, way uint32, tag byte, l loc) {
	*g.byteAt(bucket, way) = tag
	write32(unsafe.Add(g.p, bucket*bucketBytes+locsAt+way*4), uint32(l))
}

// tagOf is never 0, which is a free place. It uses bits of the hash that
// neither the home nor the directory of a page does.
func tagOf(h uint64) byte { return byte(h) | byte((h&0xff-1)>>63) }

// home returns the home bucket of hash h in a page whose prefix has as many
// bits of the hash. It depends on the upper 32 bits only: those are a cursor.
func (g page) home(h uint64, prefix uint8) uint32 {
	return uint32(uint64(uint32(h>>32)<<prefix) * uint64(g.homes) >> 32)
}

// start returns the smallest upper half of a hash, without the page's prefix,
// whose home is b.
func (g page) start(b uint32, prefix uint8) uint64 {
	x := (uint64(b)<<32 + uint64(g.homes) - 1) / uint64(g.homes)
	return (x + 1<<prefix - 1) >> prefix
}

// matches returns a bit per way whose tag is equal.
func (g page) matches(bucket uint32, tag byte) uint32 {
	p := unsafe.Add(g.p, bucket*bucketBytes)
	pattern := uint64(tag) * lowBits
	low := zeroBytes(read64(p) ^ pattern)
	high := zeroBytes(uint64(read32(unsafe.Add(p, 8))) ^ pattern&0xffffffff)
	return (low | high<<8) & (1<<ways - 1)
}

// zeroBytes returns a bit per byte of x that is zero, exactly.
func zeroBytes(x uint64) uint32 {
	return uint32((zeroMarks(x) >> 7) * 0x0102040810204080 >> 56)
}

// zeroMarks returns the highest bit of every byte of x that is zero, exactly.
func zeroMarks(x uint64) uint64 {
	const most = 0x7f7f7f7f7f7f7f7f
	return ^((x&most + most) | x | most)
}

// free returns a bit per free way.
func (g page) free(bucket uint32) uint32 { return g.matches(bucket, 0) }

func (g page) next(b uint32) uint32 {
	b++
	if b == g.homes {
		return 0
	}
	return b
}

// after returns the bucket that a search goes on with behind b, false at its end.
// passed is what the home counts: keys in the next bucket, and above these 8 bits
// keys in the stash.
func (g page) after(b, home, passed uint32) (uint32, bool) {
	switch {
	case b == home && passed&0xff != 0:
		return g.next(home), true
	case b < g.homes:
		return g.homes, passed>>8 != 0
	}
	return b + 1, b+1 < g.homes+g.stash
}
