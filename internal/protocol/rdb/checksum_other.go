//go:build !amd64

package rdb

func checksumBlocks(sum uint64, data []byte) (uint64, []byte) { return sum, data }
