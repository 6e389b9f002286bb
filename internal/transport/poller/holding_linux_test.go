package poller

import (
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"time"
)

// These tests fail, or hang, if a release of Go changes what yield relies on.

// onOneProcessor lets nothing run beside the test, and nothing preempt it for a collection.
func onOneProcessor(t *testing.T) {
	processors := runtime.GOMAXPROCS(1)
	percent := debug.SetGCPercent(-1)

	t.Cleanup(func() {
		debug.SetGCPercent(percent)
		runtime.GOMAXPROCS(processors)
	})
}

func TestYieldRunsTheGoroutinesThatWait(t *testing.T) {
	onOneProcessor(t)

	for range 100 {
		var p Poller
		var ran atomic.Bool
		go ran.Store(true)

		p.yield()
		if !ran.Load() {
			t.Fatal("the goroutine that waited for the processor has not run")
		}
	}
}

func TestEverySecondYieldWithoutAnEventIsLeftToTheRuntime(t *testing.T) {
	var p Poller

	for i, events := range []int{0, 0, 1, 1, 0} {
		p.yield()
		if want := (i != 1); p.yielded != want {
			t.Errorf("interruption %d: yielded = %v, want %v", i, p.yielded, want)
		}

		if err := p.woke(events, 0); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLoopThatHoldsItsProcessorLetsTheWorldStop(t *testing.T) {
	var p Poller
	if err := p.Open(true); err != nil {
		t.Fatal(err)
	}
	defer p.Close()

	var stop atomic.Bool
	ended := make(chan error)
	go func() {
		var err error
		for err == nil && !stop.Load() {
			p.idle = 0 // or it would soon wait the ordinary way
			_, err = p.Wait(-1, 1)
		}
		ended <- err
	}()

	// Nothing wakes the loop, so each of these ends only if the loop gives way by itself.
	for range 5 {
		<-time.After(time.Millisecond)
		runtime.GC()
	}

	stop.Store(true)
	p.Wake()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}
