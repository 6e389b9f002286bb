package workload

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const hexDigits = "0123456789abcdef"

// TraceKey names a trace's object in the cache: "t:" and 16 hex digits, so that
// every key has the same length and costs the same memory.
func TraceKey(object uint64) string {
	var b [18]byte
	b[0], b[1] = 't', ':'
	for i := range 16 {
		b[2+i] = hexDigits[object>>(60-4*i)&15]
	}
	return string(b[:])
}

// SlotKeys returns one key for each slot, in the order of the slots.
func SlotKeys() []string {
	keys := make([]string, ring.Slots)
	for i, left := 0, len(keys); left > 0; i++ {
		key := "p:" + strconv.Itoa(i)
		if slot := ring.SlotString(key); keys[slot] == "" {
			keys[slot] = key
			left--
		}
	}
	return keys
}

// Hash is FNV-1a, by which applications that shard by hand choose a node.
func Hash(key string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(key))
	return h.Sum64()
}

// PutDigits writes n in decimal to the end of b, which ends in enough zeros.
func PutDigits(b []byte, n int) {
	for i := len(b) - 1; n > 0; i-- {
		b[i] = byte('0' + n%10)
		n /= 10
	}
}

// pattern is the body of every value: not compressible to nothing, the same for
// all, so that only the stamp tells values apart.
func pattern(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(Mix(uint64(i)))
	}
	return b
}

// stamped returns a copy of body whose first 8 bytes depend on the object, so that the
// value of another key cannot pass for it.
func stamped(body []byte, object uint64) []byte {
	value := bytes.Clone(body)
	binary.BigEndian.PutUint64(value, Mix(object))
	return value
}

func sameValue(got, want []byte, object uint64) bool {
	return len(got) == len(want) && binary.BigEndian.Uint64(got) == Mix(object) && bytes.Equal(got[8:], want[8:])
}

// Mix is a bijective finaliser (David Stafford's variant 13 of MurmurHash3's).
func Mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
