// Package footprint owns the measure of what the Go runtime holds in a process
// that has one limit for all its memory. Garbage must not displace entries, so it
// asks for a collection before a rise is counted and when buffers were given back, and
// after a bulk change of the entries. A Confinement keeps garbage from piling up between those.
//
// A Room asks for memory before a large buffer is made.
//
// The package never evicts by itself and starts no goroutine. A Meter belongs to one goroutine.
package footprint

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// Step is the least change that is acted on, and what figures are rounded up to.
	Step = 1 << 20
	// restFactor is how many times the duration of a collection passes before the
	// next one is asked for.
	restFactor = 10
	// recheckAfter is when memory above the grant is collected though nothing says
	// that it has become garbage; it also bounds the rest.
	recheckAfter = 10 * time.Second
	// grace is how long the process may be above its limit, waiting for the next
	// collection, before garbage counts like everything else.
	grace = 2 * time.Second
	// tightEvery is how often a heap at rest is looked at if it could outgrow the limit before
	// its next collection, and roomyEvery how often otherwise.
	tightEvery = time.Second
	roomyEvery = time.Minute
	// Garbage is returned when the entries have grown or shrunk by bulkChange and then kept their
	// size for settleAfter. A resting process makes no collection that would do it.
	bulkChange  = 4 * Step
	settleAfter = 400 * time.Millisecond
)

// Meter tells how much memory of the runtime counts against the limit.
type Meter struct {
	grant   int64
	held    func() int64
	collect func()

	live      int64 // bytes above the grant that count
	found     int64 // those that the last collection left
	buffers   int64 // of sessions at that time
	collected time.Time
	rest      time.Duration
	within    time.Time // when the process was last seen within its limit

	seen      int64 // what the runtime held at the last look
	room      int64 // what it could take beyond that within the limit
	unsettled bool  // it had grown, or a collection is pending

	unused int64     // at the last call of Tidy
	moved  time.Time // when that last changed; zero before the first call
	tidied int64     // what it was when garbage was last returned
}

// New returns a meter for a runtime that may hold grant bytes beside the limit.
// held is Runtime, or Room.Held; resident code above its own grant counts too.
func New(grant int64, held func() int64) *Meter {
	return &Meter{grant: grant, held: func() int64 { return held() + programExcess() }, collect: release}
}

// release gives back what must not displace entries: garbage, and code that was used once.
func release() {
	if programExcess() > 0 {
		shedAgain()
	}
	debug.FreeOSMemory()
}

// Excess returns the bytes above the grant that the entries have to leave free.
// buffers is what sessions hold now, unused what the entries leave free anyway.
func (m *Meter) Excess(buffers, unused int64) int64 {
	held := m.held()
	excess := Round(held - m.grant)
	m.live = min(m.live, excess)
	pressing := excess > max(m.live, unused)
	released := m.live > 0 && buffers < m.buffers-Step
	m.unsettled = pressing || released || Round(held) > Round(m.seen)
	m.seen, m.room = held, m.grant+max(m.live, unused)-held
	// Memory that displaces nothing, and that a collection has found in use, is left alone.
	doubtful := m.live > 0 || excess > m.found || buffers < m.buffers-Step
	since := time.Since(m.collected)
	switch {
	case excess > 0 && since >= m.rest && (pressing || released || doubtful && since >= recheckAfter):
		began := time.Now()
		m.collect()
		m.collected, m.rest = time.Now(), min(restFactor*time.Since(began), recheckAfter)
		// A rise counts when two collections in a row have found it: one may
		// have met a reply on its way out.
		found := Round(m.held() - m.grant)
		m.live = min(found, max(m.live, m.found))
		m.found, m.buffers, m.within = found, buffers, m.collected
	case !pressing:
		m.found, m.within = min(m.found, excess), time.Now()
	case time.Since(m.within) > grace:
		m.live = excess
	}
	return m.live
}

// Tidy returns the garbage of the start, and of each bulk change of the entries, to the system
// once that is over. unused is as for Excess.
func (m *Meter) Tidy(unused int64) {
	if m.moved.IsZero() {
		m.tidied = -bulkChange
	}
	if unused != m.unused || m.moved.IsZero() {
		m.unused, m.moved = unused, time.Now()
	}
	if m.untidy() && time.Since(m.moved) >= settleAfter {
		runtime.GC() // pools keep their contents for one collection
		m.collect()
		m.tidied = unused
	}
}

func (m *Meter) untidy() bool { return max(m.unused-m.tidied, m.tidied-m.unused) >= bulkChange }

// Patience says how long the next call of Excess can wait, provided that its arguments stay the
// same and no collection runs.
func (m *Meter) Patience() time.Duration {
	switch {
	case m.unsettled || m.untidy():
		return 0
	case m.seen > 0 && m.room < difference("/gc/heap/goal:bytes", "/memory/classes/heap/objects:bytes"):
		return tightEvery
	case m.seen > m.grant:
		return recheckAfter
	}
	return roomyEvery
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

// Round rounds up to a Step; less than nothing is 0.
func Round(n int64) int64 { return (max(n, 0) + Step - 1) / Step * Step }

// Runtime is what the Go runtime holds of the system's memory: heap, stacks and
// its own tables. The arena of the entries is not part of it.
func Runtime() int64 {
	return difference("/memory/classes/total:bytes", "/memory/classes/heap/released:bytes") - idleProfile()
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
