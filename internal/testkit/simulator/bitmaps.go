package simulator

import (
	"encoding/binary"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A bitmap counts as a collection (collections.go). Its fields are integers of 64 bits: "latest"
// first, and then the pairs. A field that is 0 is missing.

// fieldStride is the distance between two fields in bytes. Some of them lie across two pages.
const fieldStride = 1023

func (k *key) isBitmap() bool { return k.isCollection() && k.shape.typ == engine.TypeString }

func bitOfField(i int) string { return strconv.Itoa(8 * fieldStride * i) }

// bitFields returns the arguments of BITFIELD that give "latest" and some pairs a version.
func (w *world) bitFields(k *key, version string, firstPair, pairs int) []string {
	args := []string{"SET", "i64", bitOfField(0), version}
	for i := range 2 * pairs {
		args = append(args, "SET", "i64", bitOfField(1+2*firstPair+i), version)
	}

	if w.machines["a"].memory >= roomy {
		args = append(args, "INCRBY", "u1", strconv.Itoa(8*k.shape.padding), "0")
	}

	return args
}

func readBitmap(k *key) []string {
	args := []string{"BITFIELD_RO", k.name}
	for i := range 1 + 2*k.shape.pairs {
		args = append(args, "GET", "i64", bitOfField(i))
	}

	return args
}

// addBits takes element i of the reply to readBitmap.
func (f fields) addBits(i int, version resp.Value) {
	name := latestField
	if i > 0 {
		name = [...]string{"b", "a"}[i%2] + strconv.Itoa((i-1)/2)
	}

	if version.Int != 0 {
		f.add(name, strconv.FormatInt(version.Int, 10))
	}
}

// versionOfBitmap is versionOf for a bitmap, which may be absent.
func versionOfBitmap(tx *engine.Txn, name string) string {
	var x engine.String
	if !tx.FindString(&x, []byte(name), false) {
		return ""
	}

	var latest [8]byte
	x.ReadAt(latest[:], 0)
	return strconv.FormatUint(binary.BigEndian.Uint64(latest[:]), 10)
}
