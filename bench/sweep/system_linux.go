package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// fallAsleep is the time that a server gets to go back to sleep after its last reply. The kernel
// advances the clock of a running thread only at each tick, which may be longer than a whole turn.
const fallAsleep = 100 * time.Microsecond

// cpuTime reads the CPU clock of another process, which counts nanoseconds in all of its threads.
func cpuTime(pid int) (time.Duration, error) {
	t := unix.NsecToTimespec(int64(fallAsleep))
	_ = unix.Nanosleep(&t, nil) // Go's timers would take a millisecond

	clock := int32((^pid << 3) | 2) // as clock_getcpuclockid(3) makes it
	if err := unix.ClockGettime(clock, &t); err != nil {
		return 0, fmt.Errorf("the CPU clock of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}

// reserveCore moves this process to one processor, and returns another one if there is one.
func reserveCore() (string, error) {
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		return "", err
	}

	var cores []string
	for i := 0; len(cores) < allowed.Count(); i++ {
		if allowed.IsSet(i) {
			cores = append(cores, strconv.Itoa(i))
		}
	}

	runtime.GOMAXPROCS(1)
	if out, err := exec.Command("taskset", "-apc", cores[0], strconv.Itoa(os.Getpid())).CombinedOutput(); err != nil {
		return "", fmt.Errorf("taskset: %w %s", err, out)
	}
	return cores[len(cores)-1], nil
}
