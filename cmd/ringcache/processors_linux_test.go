package main

import (
	"runtime"
	"testing"

	"github.com/ringcache/ringcache"
)

func TestLoopHoldsItsProcessorUnderGOMAXPROCS(t *testing.T) {
	t.Setenv("GOMAXPROCS", "1")
	t.Setenv("GODEBUG", "")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))

	for loops, want := range map[int]int{0: 2, 1: 1} {
		runtime.GOMAXPROCS(1)
		o := ringcache.Options{Loops: loops}
		addProcessor(&o)
		followsLimit := holdProcessors(&o)

		if got := runtime.GOMAXPROCS(0); got != want || o.Loops != 1 || o.HoldProcessors != (want == 2) || followsLimit {
			t.Errorf("with loops %d: %d processors, %d loops, holding %t", loops, got, o.Loops, o.HoldProcessors)
		}
	}
}
