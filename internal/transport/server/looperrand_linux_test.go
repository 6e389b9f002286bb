package server

import (
	"runtime"
	"sync/atomic"
	"testing"
)

// slowErrands has one errand, which lasts until the test ends it.
type slowErrands struct {
	*fakeNode
	due  atomic.Pointer[func() bool]
	done chan struct{}
}

func (*slowErrands) Attend() {}

func (e *slowErrands) RunErrands(_ bool, reply func()) bool {
	if due := e.due.Load(); due != nil && (*due)() {
		reply()
		<-e.done
	}

	return false
}

// On a ring, replies would otherwise leave with the next wait.
func TestReplyWaitedForAnErrand(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	needs(t, IOUring)

	errands := &slowErrands{fakeNode: newFakeNode(), done: make(chan struct{})}
	defer close(errands.done)
	s, _ := start(t, Options{IO: IOUring, Loops: 1, HoldProcessor: true, Handler: errands})

	c := dial(t, s)
	for range 5 {
		c.ask("PING", "PONG")
	}

	received := &s.counters.lanes[0].netIn
	before := received.Load()
	errands.due.Store(new(func() bool { return received.Load() > before }))
	c.ask("PING", "PONG")
}
