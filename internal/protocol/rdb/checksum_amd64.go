package rdb

import "golang.org/x/sys/cpu"

const foldBytes = 64

// checksumBlocks continues a checksum over whole blocks, and returns the rest of data.
func checksumBlocks(sum uint64, data []byte) (uint64, []byte) {
	whole := len(data) / foldBytes * foldBytes
	if whole <= foldBytes || !cpu.X86.HasPCLMULQDQ {
		return sum, data
	}

	var block [foldBytes]byte
	fold(&block, sum, data[:whole])
	return checksumByTables(0, block[:]), data[whole:]
}

// fold reduces two or more whole blocks to one with the same checksum, by carry-less
// multiplication (Gopal and others, 2009).
//
//go:noescape
func fold(block *[foldBytes]byte, sum uint64, data []byte)
