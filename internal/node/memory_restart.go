package node

import (
	"runtime/debug"
	"sync"
)

// The entries are all in memory while a node describes its slots for a warm file, and while it opens them
// again. That leaves some 20 MB of garbage. The collector would let the heap grow to twice what is live,
// and a container that has just enough memory for serving would be killed, with all its keys.

// thriftyPercent is the garbage that the heap may hold meanwhile, in per cent of what is live.
const thriftyPercent = 10

// thrift makes the collector run early. Its methods may be called from any goroutine, and more than once.
type thrift struct {
	mu     sync.Mutex
	active bool
	usual  int // GOGC
}

// beginThrift gives back the garbage so far, and keeps further garbage small until endThrift. It does nothing
// in a process that is not the node's.
func (m *memory) beginThrift() {
	t := &m.thrift
	t.mu.Lock()
	defer t.mu.Unlock()

	if !m.n.o.WholeProcess || t.active {
		return
	}

	t.active = true
	t.usual = debug.SetGCPercent(thriftyPercent)
	debug.FreeOSMemory()
}

func (m *memory) endThrift() {
	t := &m.thrift
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.active {
		t.active = false
		debug.FreeOSMemory() // or the next collection would wait for twice what was live during the work
		debug.SetGCPercent(t.usual)
	}
}

// collect gives back the garbage of one step before the next begins. On a busy machine the collector
// by itself would come too late.
func (m *memory) collect() {
	if m.n.o.WholeProcess {
		debug.FreeOSMemory()
	}
}
