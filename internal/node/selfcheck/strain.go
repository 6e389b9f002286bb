package selfcheck

import (
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
)

const (
	// strainSpan is over how long the use of the CPU is judged.
	strainSpan = 5 * time.Second
	// exhaustedAt is the part of its CPU from which a process has none to spare.
	exhaustedAt = 0.9
	// throttledAt is the part of its periods in which a cgroup may be stopped before that shows in many requests.
	throttledAt = 0.25
	// delayLimit is a delay of timers that is no fault yet, but shows that work waits for a processor.
	delayLimit = 20 * time.Millisecond
	// idleCores is below any limit under which a node can work. An idle node reads no files.
	idleCores = 0.015
)

// CPUQuota returns how many cores the process's cgroups allow at the moment; 0 without a limit.
func CPUQuota(root fs.FS) (cores float64) {
	for _, limit := range cpuLimits(root) {
		if cores == 0 || limit.cores < cores {
			cores = limit.cores
		}
	}

	return cores
}

// cpuLimit is the quota of one cgroup.
type cpuLimit struct {
	cores  float64
	period time.Duration
	// throttled counts the periods in which the kernel has stopped the group; -1 if it does not say, as in some sandboxes.
	throttled int64
}

// cpuLimits returns those of the process's cgroups that have one, by directory.
func cpuLimits(root fs.FS) map[string]cpuLimit {
	limits := map[string]cpuLimit{}
	for _, dir := range Cgroups(root, "cpu") {
		text := Content(root, dir, "cpu.max")
		if text == "" {
			text = Content(root, dir, "cpu.cfs_quota_us") + " " + Content(root, dir, "cpu.cfs_period_us")
		}

		var quota, period float64
		if _, err := fmt.Sscan(text, &quota, &period); err != nil || quota <= 0 || period <= 0 {
			continue
		}

		limit := cpuLimit{cores: quota / period, period: time.Duration(period) * time.Microsecond}
		_, count, _ := strings.Cut(Content(root, dir, "cpu.stat"), "nr_throttled ")
		if _, err := fmt.Sscan(count, &limit.throttled); err != nil {
			limit.throttled = -1
		}
		limits[dir] = limit
	}

	return limits
}

// Shortage says how a process lacks CPU. The zero value means that it does not.
type Shortage struct {
	Quota     float64 // the limit of its cgroup in cores, if that often stops it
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
	used                  time.Duration       // by then
	limits                map[string]cpuLimit // as read then
	looks, stalls, delays int
}

// Look takes the CPU time of the process so far, and the worst delay of a timer since the last call.
// It judges once in a strainSpan.
func (s *Strain) Look(now time.Time, used, late time.Duration) (short Shortage, judged bool) {
	s.looks++
	if late >= timing.Stall {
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

	var limits map[string]cpuLimit
	if cores >= idleCores || s.since.IsZero() {
		limits = cpuLimits(s.Root)
		short.Quota = s.exhausted(limits, now.Sub(s.since), cores)
	}
	*s = Strain{Root: s.Root, Cores: s.Cores, since: now, used: used, limits: limits}

	return short, true
}

// exhausted returns the lowest limit that has held the process back in a span, or 0. The average use misses bursts,
// and other processes of the group, so it serves only where there are no two counts to compare.
func (s *Strain) exhausted(limits map[string]cpuLimit, span time.Duration, usedCores float64) (cores float64) {
	for dir, limit := range limits {
		held := usedCores >= exhaustedAt*limit.cores
		if before, known := s.limits[dir]; known && min(before.throttled, limit.throttled) >= 0 {
			held = float64(limit.throttled-before.throttled)*float64(limit.period) >= throttledAt*float64(span)
		}

		if held && (cores == 0 || limit.cores < cores) {
			cores = limit.cores
		}
	}

	return cores
}
