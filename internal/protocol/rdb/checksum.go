package rdb

import (
	"encoding/binary"
	"hash/crc64"
	"sync"
)

// jones is the polynomial of the checksum, reflected.
const jones = 0x95ac9329ac4bc9b5

// remainders has in row n the checksum of each byte that n zeros follow. For this polynomial,
// hash/crc64 would make these tables anew in every call, or go byte by byte.
var remainders = sync.OnceValue(func() *[8]crc64.Table {
	t := &[8]crc64.Table{*crc64.MakeTable(jones)}
	for n := 1; n < len(t); n++ {
		for b, sum := range &t[n-1] {
			t[n][b] = t[0][byte(sum)] ^ (sum >> 8)
		}
	}
	return t
})

func checksumByTables(sum uint64, data []byte) uint64 {
	t := remainders()
	for ; len(data) >= 8; data = data[8:] {
		x := sum ^ binary.LittleEndian.Uint64(data)
		low := t[7][byte(x)] ^ t[6][byte(x>>8)] ^ t[5][byte(x>>16)] ^ t[4][byte(x>>24)]
		high := t[3][byte(x>>32)] ^ t[2][byte(x>>40)] ^ t[1][byte(x>>48)] ^ t[0][x>>56]
		sum = low ^ high
	}

	for _, b := range data {
		sum = t[0][byte(sum)^b] ^ (sum >> 8)
	}
	return sum
}

// Checksum continues the checksum of a file or a payload, which begins with 0.
func Checksum(sum uint64, data []byte) uint64 { return checksumByTables(checksumBlocks(sum, data)) }
