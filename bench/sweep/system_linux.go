package main

import (
	"fmt"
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
