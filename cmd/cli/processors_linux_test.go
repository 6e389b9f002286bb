package cli

import (
	"runtime"
	"testing"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/cmd/cli/internal/config"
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

func TestBuiltInProxyHandedItsProcessorOverForEachWait(t *testing.T) {
	t.Setenv("GOMAXPROCS", "1")
	t.Setenv("GODEBUG", "")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))

	for loops, want := range map[int]int{0: 3, 1: 1} {
		runtime.GOMAXPROCS(1)
		c := &config.Config{Options: ringcache.Options{Loops: loops}}
		c.Proxy.Addr = ":6379"

		node := c.Options
		addProcessor(&node)
		holdProcessors(&node)
		proxy := holdBeside(c, &node).Options

		if got := runtime.GOMAXPROCS(0); got != want || proxy.Loops != 1 || proxy.HoldProcessors != (want == 3) {
			t.Errorf("with loops %d: %d processors, and the proxy has %d loops, holding %t", loops, got, proxy.Loops, proxy.HoldProcessors)
		}
	}
}
