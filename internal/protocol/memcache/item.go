// Package memcache owns memcached's text and meta protocol: how a proxy turns each request into one
// command and its reply back, what the key's owner does for a meta command, and how an item is stored.
//
// It never touches a socket, a clock or the engine. A Conn belongs to one goroutine at a time.
package memcache

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/zeebo/xxh3"
)

// An item without client flags and marks is stored as its data, so Redis's clients share it. Others
// begin with a header: magic, whose last byte is the format; the marks; the flags; and a number
// that gives each marking a new CAS value. The last two have 32 bits, big-endian.
const (
	magic      = "\xffRCMC\x01"
	headerSize = len(magic) + 1 + 4 + 4
)

// The marks.
const (
	stale = 1 << iota // it was invalidated, and may be served until it is replaced
	won               // a client has been told to replace it
)

type item struct {
	data  []byte
	flags uint32
	marks byte
}

// Stored returns the value under which data with client flags is stored. It may be data itself.
func Stored(data []byte, flags uint32) []byte { return item{data: data, flags: flags}.encode() }

// Data is the reverse of Stored. It also takes the beginning of a value.
func Data(stored []byte) []byte { return decode(stored).data }

// IsProvisional reports whether a value, or its beginning, only stands in until a client has loaded the real one:
// it is marked as stale, or is the empty item that the flag N leaves after a miss.
func IsProvisional(stored []byte) bool {
	it := decode(stored)
	return it.marks&stale != 0 || (it.marks&won != 0 && len(it.data) == 0)
}

func (it item) plain() bool {
	return it.flags == 0 && it.marks == 0 && !bytes.HasPrefix(it.data, []byte(magic))
}

func (it item) encode() []byte {
	if it.plain() {
		return it.data
	}
	return it.appendWithHeader(nil)
}

func (it item) appendWithHeader(dst []byte) []byte {
	var nonce uint32
	if it.marks != 0 {
		nonce = rand.Uint32()
	}
	b := append(append(slices.Grow(dst, headerSize+len(it.data)), magic...), it.marks)
	return append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, it.flags), nonce), it.data...)
}

func decode(stored []byte) item {
	if len(stored) < headerSize || !bytes.HasPrefix(stored, []byte(magic)) {
		return item{data: stored}
	}
	return item{stored[headerSize:], binary.BigEndian.Uint32(stored[len(magic)+1:]), stored[len(magic)]}
}

// casBits are the bits of a CAS value. The protocol allows 64, but Java's clients read a signed
// number, and libmemcached has no room for 20 digits.
const casBits = 1<<63 - 1

// casOf is the digest that DIGEST returns, without its highest bit.
func casOf(stored []byte) uint64 { return xxh3.Hash(stored) & casBits }

// MaxRelative is the greatest expiration time that counts from now. Greater ones are Unix times.
const MaxRelative = 30 * 24 * 60 * 60

// deadlineOf turns an expiration time into Unix ms; 0 is none.
func (m *Meta) deadlineOf(exptime int64) int64 {
	switch {
	case exptime < 0:
		return 1
	case exptime > 0 && exptime <= MaxRelative:
		return m.Now + exptime*1000
	case exptime > 0 && m.Clock != nil:
		return m.Clock.FromWall(exptime * 1000)
	}
	return exptime * 1000
}

func unsigned(word []byte, bits int) (uint64, bool) {
	n, err := strconv.ParseUint(string(bytes.TrimPrefix(word, []byte("+"))), 10, bits)
	return n, err == nil
}

// exptimeOf also takes times after 2038, which memcached does not.
func exptimeOf(word []byte) (int64, bool) {
	n, err := strconv.ParseInt(string(word), 10, 40)
	return n, err == nil
}
