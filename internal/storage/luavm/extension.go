package luavm

import (
	"math"
	"time"
)

// Extension is what one execution may use beyond its Limits.
type Extension struct {
	Steps int
	Time  time.Duration
	Bytes int // for one string, for all strings, and for objects
}

// smallExecution is the memory that an execution gets even if its host has no room.
const smallExecution = 4 * grant

// SetLimits replaces the limits. No execution may be running.
func (s *State) SetLimits(limits Limits) { s.limits = limits }

// Elapsed returns the time that counts against the limit of the running execution, which must be no trial.
func (s *State) Elapsed() time.Duration { return s.work.Elapsed() - s.excused }

// Extend raises each part of the running execution's extension that is below that of to.
func (s *State) Extend(to Extension) {
	e := &s.extension
	e.Time = max(e.Time, to.Time)

	steps := max(to.Steps-e.Steps, 0)
	e.Steps += steps
	s.steps += steps

	bytes := max(min(to.Bytes, math.MaxInt/4)-e.Bytes, 0)
	e.Bytes += bytes
	s.strings += bytes
	s.objects += bytes

	if pool := s.limits.Pool; pool != nil && int64(e.Bytes) > pool.extension.Load() {
		pool.extension.Store(int64(e.Bytes))
	}
}

// maxString returns the most bytes of one string.
func (s *State) maxString() int { return min(s.limits.String+s.extension.Bytes, maxLength) }

// Expect announces an allocation of n bytes of which only a part is charged, because it replaces a
// smaller one.
func (s *State) Expect(n int) {
	if n > grant && !s.trial.on && s.work.Running() {
		s.makeRoom(n)
	}
}

// makeRoom asks the host for n bytes. The time that it takes to find them is not the script's.
func (s *State) makeRoom(n int) {
	if s.Room == nil {
		return
	}

	began := s.work.Elapsed()
	found := s.Room(n)
	s.excused += s.work.Elapsed() - began

	if !found && s.Used() > smallExecution {
		s.exceeded(nil, "the node cannot spare the %d bytes that it needs; do less at once, or raise max-memory.", int64(s.Used()))
	}
}
