// Package procstat owns what benchmarks read of a running process: its CPU time, its resident memory, and how
// often its threads were woken. The kernel counts all three, so they mean the same for every product.
//
// It never asks the process itself, and works only on Linux. Its functions are safe for concurrent use.
package procstat

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Usage is what processes take from their machine.
type Usage struct {
	// CPU is that of all threads since the start, in system calls and in children that have ended too.
	// The kernel adds the time of a running thread only at each tick, or when it sleeps.
	CPU      time.Duration
	Resident int64 // bytes
}

// Add counts another process too.
func (u *Usage) Add(other Usage) {
	u.CPU += other.CPU
	u.Resident += other.Resident
}

// Read returns the sum over some processes. It fails if one of them has ended.
func Read(pids ...int) (sum Usage, err error) {
	for _, pid := range pids {
		usage, err := read(pid)
		if err != nil {
			return sum, fmt.Errorf("process %d has ended, or this is not Linux: %w", pid, err)
		}
		sum.Add(usage)
	}

	return sum, nil
}

func read(pid int) (Usage, error) {
	// The fields of stat are numbered as in proc(5), and count time in ticks.
	const (
		cutime, cstime, rss = 16, 17, 24
		tick                = 10 * time.Millisecond
	)

	own, err := cpuClock(pid)
	if err != nil {
		return Usage{}, err
	}
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return Usage{}, err
	}

	// The second field is the program's name in brackets, which may hold anything.
	fromThird := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if len(fromThird) < rss {
		return Usage{}, fmt.Errorf("its stat has only %d fields", len(fromThird)+2)
	}
	field := func(number int) int64 {
		n, _ := strconv.ParseInt(fromThird[number-3], 10, 64)
		return n
	}

	children := time.Duration(field(cutime)+field(cstime)) * tick

	return Usage{CPU: own + children, Resident: field(rss) * int64(os.Getpagesize())}, nil
}

// Switches returns how often a thread of these processes was put on a processor. Threads that have ended are missing.
func Switches(pids ...int) (sum int64) {
	for _, pid := range pids {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
		for _, name := range files {
			var ran, waited, runs int64
			text, _ := os.ReadFile(name)
			_, _ = fmt.Sscan(string(text), &ran, &waited, &runs) // the thread may have just ended
			sum += runs
		}
	}

	return sum
}
