// Package custom owns the calls into a program's own eviction policy: it outlives their panics, and finds out
// what the policy would protect. It never sees a shard or the arena.
//
// Concurrency: Policy and Allowance may be shared.
package custom

import (
	"cmp"
	"fmt"
	"math"
	"runtime/debug"
	"sync/atomic"

	"github.com/ringcache/ringcache/eviction"
)

// Policy calls an eviction.Policy, and does not panic. Each eviction calls it many times, so it copies
// its large arguments only once, and calls recover only if a method has not returned.
type Policy struct {
	own    eviction.Policy
	panics atomic.Int64
	first  atomic.Pointer[Panic]
}

// Panic describes one panic of a policy.
type Panic struct {
	Method string // Class, Score or Judge
	Value  string // what was passed to panic
	Stack  string
}

// Guard wraps the policy of a program.
func Guard(own eviction.Policy) *Policy { return &Policy{own: own} }

// Class returns a class within the limits, and 0 after a panic.
func (p *Policy) Class(w *eviction.Write) (class int) {
	returned := false
	defer func() {
		if !returned {
			p.note("Class", recover())
		}
	}()

	class = max(0, min(p.own.Class(*w), eviction.MaxClasses-1))
	returned = true

	return class
}

// Score returns the lowest of all scores after a panic.
func (p *Policy) Score(g *eviction.Segment) (score int64) {
	score = math.MinInt64
	returned := false
	defer func() {
		if !returned {
			p.note("Score", recover())
		}
	}()

	score = p.own.Score(*g)
	returned = true

	return score
}

// Judge returns Drop after a panic.
func (p *Policy) Judge(r *eviction.Record) (verdict eviction.Verdict) {
	returned := false
	defer func() {
		if !returned {
			p.note("Judge", recover())
		}
	}()

	verdict = p.own.Judge(*r)
	returned = true

	return verdict
}

// note counts a panic. It only keeps the first, since its caller holds a lock and must not write a log.
func (p *Policy) note(method string, value any) {
	if p.panics.Add(1) == 1 {
		p.first.Store(&Panic{Method: method, Value: fmt.Sprint(value), Stack: string(debug.Stack())})
	}
}

// Panics returns how often the policy has panicked, and the first time. That is nil until it has been noted.
func (p *Policy) Panics() (count int64, first *Panic) { return p.panics.Load(), p.first.Load() }

// ResetPanics begins the count anew, so the next panic is noted as the first.
func (p *Policy) ResetPanics() { p.panics.Store(0) }

// Standing is how a policy values entries beside those that it would evict next.
type Standing int

// The standings.
const (
	Lower     Standing = -1 // they would go even sooner
	Equal     Standing = 0
	Protected Standing = 1
)

// StandingOf compares a segment with the next victim as if both were of one age. Nearly every policy prefers
// the newer of two segments, and that says nothing about the entries in them.
func (p *Policy) StandingOf(g, victim eviction.Segment) Standing {
	g.Age = victim.Age

	return Standing(cmp.Compare(p.Score(&g), p.Score(&victim)))
}

// KeepsUnread reports whether the policy would keep an entry even after its reads were used up.
func (p *Policy) KeepsUnread(r eviction.Record) bool {
	r.Reads = 0

	return p.Judge(&r) == eviction.Keep
}

// StandingOfEntry is StandingOf for an entry that is in no segment yet. The policy gives r its Class.
func (p *Policy) StandingOfEntry(r eviction.Record, victim eviction.Segment) Standing {
	r.Class = p.Class(&eviction.Write{Key: r.Key, Size: r.Size, Deadline: r.Deadline, Now: r.Now})

	g := victim
	g.Class = r.Class
	g.Soonest = r.Deadline
	g.Latest = r.Deadline
	g.Volatile = 0
	if r.Deadline != 0 {
		g.Volatile = g.Entries
	}

	standing := p.StandingOf(g, victim)
	if standing != Protected && p.KeepsUnread(r) {
		return Protected
	}

	return standing
}
