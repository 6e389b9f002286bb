package luavm

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/cputime"
)

// Limits bound one execution. Memory is counted when it is allocated; what
// becomes garbage stays counted, except for the old storage of a grown table.
type Limits struct {
	Steps   int           // rounds of loops and calls of Lua functions
	Time    time.Duration // of the processor: a pause of the process does not count
	String  int           // bytes of one string
	Strings int           // bytes of all strings
	Objects int           // bytes of everything else: tables, functions, stacks, buffers
	Total   int           // bytes of strings and objects together; 0: no further limit
	Source  int           // bytes of a source that Load takes
	Pool    *Pool
}

// Pool bounds the memory of all executions that share it. The first megabyte of
// each is not counted, so that small scripts do not fail because of large ones.
type Pool struct {
	Limit int64
	used  atomic.Int64
	// extension is added to Limit: the largest that an execution has had since none was using the pool.
	extension atomic.Int64
}

// What things are charged, in bytes.
const (
	valueSize     = 16
	entrySize     = 40
	tableSize     = 64
	functionSize  = 48
	coroutineSize = 8 << 10
	levelSize     = 256 // of Go's stack, per level of a syntax tree under evaluation
	codeSize      = 128 // per node of a syntax tree, compiled
	treeSize      = 160 // the same, while it is compiled

	grant = 1 << 20 // an execution draws from its Pool in such pieces
)

// The ends of errors, which name the setting behind a limit.
const (
	raiseTime   = "; do less at once, or raise script-time."
	raiseMemory = "; do less at once, or raise script-memory."
)

// tick is how often a running execution looks at its processor time. Reading that takes a system
// call, so the measurement begins at the first tick, and the time before it is free.
const tick = 5 * time.Millisecond

type budget struct {
	limits    Limits
	extension Extension
	excused   time.Duration // spent in Room
	// What is left of the limits, and of the memory that the pool has granted.
	steps, strings, objects, credit int
	drawn                           int64 // from the pool

	// Either alert is set, or the timer will set it within a tick.
	// The timer stays armed between executions, so that short ones never touch it.
	alert     atomic.Bool
	timer     *time.Timer
	work      cputime.Stopwatch // runs during an execution
	interrupt atomic.Pointer[string]
	trial     trial
}

func (b *budget) begin() {
	b.steps, b.strings, b.objects, b.credit = b.limits.Steps, b.limits.Strings, b.limits.Objects, grant
	b.work.Start()
	if b.timer == nil && !b.trial.on {
		b.timer = time.AfterFunc(tick, func() { b.alert.Store(true) })
	}
}

// end lifts the limits: between executions only the host works on the State.
func (b *budget) end() {
	if b.drawn > 0 && b.limits.Pool.used.Add(-b.drawn) == 0 {
		b.limits.Pool.extension.Store(0)
	}
	b.extension = Extension{}
	b.excused = 0
	b.strings, b.objects, b.credit, b.drawn = math.MaxInt32/2, math.MaxInt32/2, math.MaxInt32/2, 0
	b.work.Stop()
}

// Interrupt ends the present execution, and all later ones, with the reason. Any
// goroutine may call it.
func (s *State) Interrupt(reason string) {
	s.interrupt.Store(&reason)
	s.alert.Store(true)
}

// Poll ends the execution if its time is up or it was interrupted. It costs one
// load from memory.
func (s *State) Poll() {
	if s.alert.Load() {
		s.attend(nil)
	}
}

func (s *State) step(at *site) {
	s.steps--
	if s.steps < 0 || s.alert.Load() {
		s.attend(at)
	}
}

func (s *State) attend(at *site) {
	if !s.work.Running() {
		return
	}
	if s.trial.on {
		s.attendTrial()
		return
	}
	s.alert.Store(false)
	switch reason := s.interrupt.Load(); {
	case reason != nil:
		s.stop(at, *reason)
	case s.steps < 0:
		s.exceeded(at, "more than %d instructions (rounds of loops and calls)"+raiseTime, int64(s.limits.Steps+s.extension.Steps))
	case s.work.Elapsed() >= s.limits.Time+s.extension.Time+s.excused:
		s.exceeded(at, "it ran for more than %d ms"+raiseTime, (s.limits.Time + s.extension.Time).Milliseconds())
	}
	s.timer.Reset(tick)
}

func (s *State) exceeded(at *site, format string, limit int64) {
	s.stop(at, "the script was ended: "+fmt.Sprintf(format, limit))
}

// Stop ends the execution with an error that no pcall catches.
func (s *State) Stop(reason string) { s.stop(nil, reason) }

func (s *State) stop(at *site, reason string) {
	s.alert.Store(true)
	for i := len(s.frames) - 1; at == nil && i >= 0; i-- {
		at = s.frames[i].from
	}
	panic(&Error{Stop: reason, at: at})
}

// Charge counts n bytes that are about to be allocated for anything but a string.
func (s *State) Charge(n int) {
	s.objects -= n
	s.credit -= n
	if s.credit|s.objects < 0 {
		s.overdrawn()
	}
}

func (s *State) chargeString(n int) {
	s.strings -= n
	s.credit -= n
	if s.credit|s.strings < 0 {
		s.overdrawn()
	}
}

func (s *State) overdrawn() {
	switch {
	case s.trial.on:
		s.Stop(NotShort)
	case s.limits.Total > 0 && s.Used() > s.limits.Total:
		s.exceeded(nil, "it takes more than %d bytes"+raiseMemory, int64(s.limits.Total))
	case s.strings < 0:
		s.exceeded(nil, "its strings take more than %d bytes"+raiseMemory, int64(s.limits.Strings+s.extension.Bytes))
	case s.objects < 0:
		s.exceeded(nil, "its tables, functions and reply take more than %d bytes"+raiseMemory, int64(s.limits.Objects+s.extension.Bytes))
	}
	more := int64(grant - s.credit)
	s.credit = grant
	if pool := s.limits.Pool; pool != nil {
		s.drawn += more
		limit := pool.Limit + max(pool.extension.Load(), int64(s.extension.Bytes), int64(s.limits.Total))
		if pool.used.Add(more) > limit {
			s.exceeded(nil, "the scripts that run now take more than %d bytes together"+raiseMemory, limit)
		}
	}
	s.makeRoom(int(more))
}

// Used returns the bytes that the execution has been charged.
func (s *State) Used() int {
	return s.limits.Strings - s.strings + s.limits.Objects - s.objects + 2*s.extension.Bytes
}

// UsedByStrings returns the part of Used that strings take.
func (s *State) UsedByStrings() int { return s.limits.Strings + s.extension.Bytes - s.strings }
