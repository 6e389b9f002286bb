package selfcheck

import (
	"fmt"
	"io/fs"
	"time"
)

const (
	// strainSpan is over how long the use of the CPU is judged.
	strainSpan = 5 * time.Second
	// exhaustedAt is the part of its CPU from which a process has none to spare.
	exhaustedAt = 0.9
	// delayLimit is a delay of timers that is no fault yet, but shows that work waits for a processor.
	delayLimit = 20 * time.Millisecond
	// idleCores is below any limit under which a node can work. An idle node reads no files.
	idleCores = 0.015
)

// CPUQuota returns how many cores the process's cgroups allow at the moment; 0 without a limit.
func CPUQuota(root fs.FS) (cores float64) {
	for _, dir := range Cgroups(root, "cpu") {
		text := Content(root, dir, "cpu.max")
		if text == "" {
			text = Content(root, dir, "cpu.cfs_quota_us") + " " + Content(root, dir, "cpu.cfs_period_us")
		}

		var quota, period float64
		if _, err := fmt.Sscan(text, &quota, &period); err != nil || quota <= 0 || period <= 0 {
			continue
		}
		if cores == 0 || quota/period < cores {
			cores = quota / period
		}
	}

	return cores
}

// Shortage says how a process lacks CPU. The zero value means that it does not.
type Shortage struct {
	Quota     float64 // the limit of its cgroup in cores, if it uses that up
	Saturated bool    // it uses all of Strain.Cores
	Stalled   bool    // its timers were late most of the time
	Delayed   bool    // the same, by as little as delayLimit
}

// Serious reports whether an operator should hear of it.
func (s Shortage) Serious() bool { return s.Quota > 0 || s.Saturated || s.Stalled }

// Strain finds a Shortage. A quota stops a process for less than 100 ms at a time, so timers do not
// show it. It belongs to one goroutine.
type Strain struct {
	Root  fs.FS   // the whole file system
	Cores float64 // that can serve requests

	since                 time.Time
	used                  time.Duration // by then
	looks, stalls, delays int
}

// Look takes the CPU time of the process so far, and the worst delay of a timer since the last call.
// It judges once in a strainSpan.
func (s *Strain) Look(now time.Time, used, late time.Duration) (short Shortage, judged bool) {
	s.looks++
	if late >= lateLimit {
		s.stalls++
	}
	if late >= delayLimit {
		s.delays++
	}
	if now.Sub(s.since) < strainSpan {
		return short, false
	}

	cores := float64(used-s.used) / float64(now.Sub(s.since))
	short.Saturated = cores >= exhaustedAt*s.Cores
	short.Stalled = 2*s.stalls > s.looks
	short.Delayed = 2*s.delays > s.looks
	if cores >= idleCores {
		if quota := CPUQuota(s.Root); cores >= exhaustedAt*quota {
			short.Quota = quota
		}
	}
	*s = Strain{Root: s.Root, Cores: s.Cores, since: now, used: used}

	return short, true
}
