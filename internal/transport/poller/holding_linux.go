package poller

import (
	_ "unsafe" // for go:linkname
)

// To the runtime, a loop that waits with its processor is a goroutine that never stops, so it preempts it fifty
// times a second. That puts the loop into the global queue, and wakes three or four threads to look for work,
// of which one hands it back. A calm node feels that. So an interrupted loop yields by itself,
// to the queue of its own processor, which wakes one thread. The runtime has promised to keep these
// functions (go.dev/issue/67401).

//go:linkname goyield runtime.goyield
func goyield()

//go:linkname procPin runtime.procPin
func procPin() int

//go:linkname procUnpin runtime.procUnpin
func procUnpin()

// yield lets the runtime do what it has interrupted a wait for, such as stopping the world. It saves something only
// if no function has checked its stack since the wait, because that is where a goroutine is preempted.
//
//go:nosplit
//go:norace
func (p *Poller) yield() {
	// The collector asks again until it has caught the goroutine at rest, and it can miss a yield. So every
	// second request between two events is left to the runtime.
	p.yielded = !p.yielded
	if !p.yielded {
		return
	}

	// While the goroutine is pinned, the check is disarmed rather than obeyed. Otherwise goyield's own would preempt it.
	procPin()
	checkStack()
	procUnpin()

	goyield()
}

// checkStack calls something, since the compiler leaves the check out of a small function that does not.
//
//go:noinline
func checkStack() { nothing() }

//go:noinline
func nothing() {}
