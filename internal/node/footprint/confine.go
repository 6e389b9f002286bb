package footprint

import (
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// garbageShare is the part of the live heap, as a divisor, that may become garbage before the next
// collection even where there is no room for it. With less the collector would never rest.
const garbageShare = 8

// Confinement keeps garbage within the room that the entries leave. By itself the collector lets
// the heap grow to twice what is live, and the ledger could only make room for that afterwards.
type Confinement struct {
	grant, most   int64
	need, program func() int64
	set           func(limit int64) (old int64)

	mu     sync.Mutex
	unused func() int64 // nil until the entries are there
	ended  bool
	done   chan struct{}
}

// Confine sets the memory limit of the runtime anew after every collection, until End: to the
// grant and what the entries leave unused, or what is live if that is more. It never goes above
// the present limit.
func Confine(grant int64) *Confinement {
	c := &Confinement{grant: grant, most: debug.SetMemoryLimit(-1), need: need, program: uncounted, set: debug.SetMemoryLimit, done: make(chan struct{})}
	c.adjust()
	AfterCollections(c.done, c.adjust)
	return c
}

// Beside names the function that tells how much of their limit the entries leave unused. Until
// then that counts as nothing, since a warm file may fill it.
func (c *Confinement) Beside(unused func() int64) {
	c.mu.Lock()
	c.unused = unused
	c.mu.Unlock()
	c.adjust()
}

// End puts the former limit back.
func (c *Confinement) End() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended {
		c.ended = true
		close(c.done)
		c.set(c.most)
	}
}

func (c *Confinement) adjust() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}
	room := c.grant - c.program()
	if c.unused != nil {
		room += min(c.unused(), c.most)
	}
	c.set(min(max(room, c.need()), c.most))
}

// uncounted is by how much more the process holds than the runtime thinks; it may be negative.
func uncounted() int64 { return programExcess() - idleChunks() }

// need is the least memory that the runtime can work in: all that is no heap object, those that
// the last collection left, and some garbage.
func need() int64 {
	s := [...]metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s[:])
	var v [len(s)]int64
	for i := range s {
		if s[i].Value.Kind() == metrics.KindUint64 {
			v[i] = int64(s[i].Value.Uint64())
		}
	}
	live, objects, free, total, released := v[0], v[1], v[2], v[3], v[4]
	return total - released - idleProfile() - objects - free + live + live/garbageShare + runtimeHeadroom
}

// runtimeHeadroom makes up for what the runtime keeps free below its limit, 1 MiB at least.
const runtimeHeadroom = 2 << 20
