// Package seedtest owns the seeds of the engines in a test. It never draws one by chance. Any
// goroutine may call it.
package seedtest

import (
	"sync"
	"sync/atomic"
	"testing"
)

// last has a counter for each running test.
var last sync.Map

// Next numbers the engines of a test from 1. So a test gets the same seeds in every run, whichever
// tests run beside it, and no two of its engines hash alike, as in a real cluster.
func Next(tb testing.TB) uint64 {
	counter, known := last.LoadOrStore(tb, new(atomic.Uint64))
	if !known {
		tb.Cleanup(func() { last.Delete(tb) })
	}

	return counter.(*atomic.Uint64).Add(1)
}
