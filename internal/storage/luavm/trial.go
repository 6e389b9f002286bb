package luavm

import "time"

// A trial is an execution that must be short by the wall clock, because others wait for its
// goroutine. No timer is exact enough for that. Its alert stays set instead, so that every step and
// every Poll comes here, and some of them read the clock.

// TrialTime is how long a trial may take. It also ends when it has used its first grant of memory.
// Only tests change it.
var TrialTime = 250 * time.Microsecond

const (
	// trialPolls is more than fit into TrialTime; it ends a trial whose clock stands still.
	trialPolls    = 1 << 16
	pollsPerClock = 16

	// NotShort is the Stop of a trial that must be run again without hurry.
	NotShort = "the script is not short"
)

// trial is the part of a budget for this file.
type trial struct {
	on    bool
	polls int
	epoch time.Time     // time.Since reads only one clock, time.Now two
	until time.Duration // since epoch; 0 until the first look at the clock, which the shortest do without
}

// Try is Run for a trial, which ends with a Stop if it is not short.
func (s *State) Try(body func()) *Error {
	t := &s.trial
	if t.epoch.IsZero() {
		t.epoch = time.Now()
	}
	t.on, t.polls, t.until = true, 0, 0
	if !s.alert.Load() {
		s.alert.Store(true)
	}
	err := s.Run(body)
	t.on = false
	return err
}

// InTrial reports whether the execution is a trial.
func (s *State) InTrial() bool { return s.trial.on }

// CheckTrial ends a trial whose time is up. The host calls it after work of its own that may be long.
func (s *State) CheckTrial() {
	switch t := &s.trial; {
	case !t.on:
	case t.until == 0:
		t.until = time.Since(t.epoch) + TrialTime
	case time.Since(t.epoch) > t.until:
		s.Stop(NotShort)
	}
}

func (s *State) attendTrial() {
	s.trial.polls++
	switch {
	case s.trial.polls > trialPolls:
		s.Stop(NotShort)
	case s.trial.polls%pollsPerClock == 0:
		s.CheckTrial()
	}
}
