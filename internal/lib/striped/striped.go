// Package striped owns a counter that many goroutines raise at once without slowing each other down.
//
// A single atomic number lives in one cache line, which has to travel to whichever processor adds to it
// next, and takes the neighbouring fields along. Here each goroutine adds to one of several lines.
//
// It never locks, and everything is safe for concurrent use.
package striped

import (
	"sync/atomic"
	"unsafe"
)

const (
	stripeBits = 5
	cacheLine  = 64
	stackShift = 11 // log2 of the smallest stack of a goroutine
)

// Counter is an exact count. It takes 2 KiB, and its zero value is ready for use.
type Counter struct {
	_       [cacheLine]byte
	stripes [1 << stripeBits]struct {
		count atomic.Uint64
		_     [cacheLine - 8]byte
	}
}

// Add raises the count.
func (c *Counter) Add(n uint64) {
	// The place of its stack tells goroutines apart. Any stripe would be right, so it may move.
	var here byte
	stack := uint64(uintptr(unsafe.Pointer(&here))) >> stackShift

	c.stripes[(stack*0x9e3779b97f4a7c15)>>(64-stripeBits)].count.Add(n)
}

// Load returns the count, with every Add that has returned.
func (c *Counter) Load() (sum uint64) {
	for i := range c.stripes {
		sum += c.stripes[i].count.Load()
	}

	return sum
}
