// Package footprint owns the measure of what the Go runtime and the program hold in a process that has
// one limit for all its memory. A Confinement keeps garbage from piling up there.
//
// The package never decides what counts against the limit, which package ledger does, and starts no
// goroutine. It is safe for concurrent use.
package footprint

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
)

// Process implements ledger.Process.
type Process struct {
	Paid    func() int64 // bytes of the heap that the entries have made room for by themselves; may be nil
	program atomic.Int64 // see MeasureProgram
	shedder
}

// Held is what the runtime holds, and the resident code above its own grant.
func (p *Process) Held() int64 {
	held := Runtime() + p.program.Load()
	if p.Paid != nil {
		held -= p.Paid()
	}
	return held
}

// MeasureProgram updates the part of Held that takes too long to read for every large buffer.
func (p *Process) MeasureProgram() { p.program.Store(programExcess()) }

// Growth is by how much the heap may grow before the runtime collects by itself.
func (*Process) Growth() int64 {
	return difference("/gc/heap/goal:bytes", "/memory/classes/heap/objects:bytes")
}

// Collect gives back what must not displace entries: garbage, and code that was used once.
func (p *Process) Collect() {
	if p.program.Load() > 0 {
		p.shedAgain()
		p.MeasureProgram()
	}
	debug.FreeOSMemory()
}

// AfterCollections calls fn after garbage collections until done is closed. fn must not block.
func AfterCollections(done <-chan struct{}, fn func()) {
	runtime.AddCleanup(new(*byte), func(struct{}) {
		select {
		case <-done:
		default:
			AfterCollections(done, fn)
			fn()
		}
	}, struct{}{})
}

// Runtime is what the Go runtime holds of the system's memory: heap, stacks and
// its own tables. The arena of the entries is not part of it.
func Runtime() int64 {
	return difference("/memory/classes/total:bytes", "/memory/classes/heap/released:bytes") - idleProfile() - idleChunks()
}

// idleChunks is what the runtime counts for its processors, and does not use. Each takes a chunk for
// the runtime's own tables, and the untouched end of that is most of the class "other".
func idleChunks() int64 {
	const chunk, inUse = 256 << 10, 2 << 20

	return min(max(0, metric("/memory/classes/other:bytes")-inUse), metric("/sched/gomaxprocs:threads")*chunk)
}

// difference subtracts one metric of the runtime from another.
func difference(a, b string) int64 {
	s := [...]metrics.Sample{{Name: a}, {Name: b}}
	metrics.Read(s[:])
	for i := range s {
		if s[i].Value.Kind() != metrics.KindUint64 {
			return 0
		}
	}
	return int64(s[0].Value.Uint64()) - int64(s[1].Value.Uint64())
}

// metric reads one of the runtime; 0 if it has none of that name.
func metric(name string) int64 {
	s := [...]metrics.Sample{{Name: name}}
	metrics.Read(s[:])
	if s[0].Value.Kind() != metrics.KindUint64 {
		return 0
	}
	return int64(s[0].Value.Uint64())
}
