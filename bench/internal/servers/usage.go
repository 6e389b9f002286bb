package servers

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// CPUTime is what the threads of a process have run, in system calls too. Threads
// that have ended are missing, so a server must not end any while it is measured.
func CPUTime(pid int) (time.Duration, error) {
	sum, _, err := Scheduled(pid)

	return sum, err
}

// Scheduled is CPUTime, and how often one of the threads was put on a processor.
func Scheduled(pid int) (sum time.Duration, switches int64, err error) {
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	if err != nil || len(files) == 0 {
		return 0, 0, fmt.Errorf("no scheduler statistics of process %d: it has ended, or the kernel keeps none", pid)
	}
	for _, name := range files {
		b, err := os.ReadFile(name)
		if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
			continue
		}
		if err != nil {
			return 0, 0, err
		}
		var ns, waited, runs int64
		if _, err := fmt.Sscan(string(b), &ns, &waited, &runs); err != nil {
			return 0, 0, fmt.Errorf("%s: %w", name, err)
		}
		sum += time.Duration(ns)
		switches += runs
	}
	return sum, switches, nil
}

// Resident returns the bytes of a process that are in memory.
func Resident(pid int) (int64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, fmt.Errorf("resident memory is read from /proc, which only Linux has: %w", err)
	}
	return parseRSS(string(text))
}

func parseRSS(status string) (kb int64, err error) {
	_, rest, _ := strings.Cut(status, "VmRSS:")
	if _, err := fmt.Sscan(rest, &kb); err != nil {
		return 0, errors.New("the process has no VmRSS: it has ended")
	}
	return kb << 10, nil
}
