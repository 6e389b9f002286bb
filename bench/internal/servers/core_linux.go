package servers

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ReserveCore moves this process to one processor until release is called, and returns another one if
// there is one. What a request costs a server depends much on whether its client shares its processor.
func ReserveCore() (core string, release func() error, err error) {
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		return "", nil, err
	}

	var cores []string
	for i := 0; len(cores) < allowed.Count(); i++ {
		if allowed.IsSet(i) {
			cores = append(cores, strconv.Itoa(i))
		}
	}

	release = func() error { return moveTo(cores) }
	return cores[len(cores)-1], release, moveTo(cores[:1])
}

func moveTo(cores []string) error {
	runtime.GOMAXPROCS(len(cores))
	if out, err := exec.Command("taskset", "-apc", strings.Join(cores, ","), strconv.Itoa(os.Getpid())).CombinedOutput(); err != nil {
		return fmt.Errorf("taskset: %w %s", err, out)
	}
	return nil
}

// letServersFallAsleep gives them time to go back to sleep after their last reply. The kernel advances the
// CPU clock of a running thread only at each tick, which may be longer than a whole turn.
func letServersFallAsleep() {
	pause := unix.NsecToTimespec(int64(100 * time.Microsecond))
	_ = unix.Nanosleep(&pause, nil) // Go's timers would take a millisecond
}
