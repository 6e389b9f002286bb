package procstat

import (
	"os"
	"syscall"
	"time"
	"unsafe"
)

// cpuClock reads the clock of clock_getcpuclockid(3), which counts nanoseconds where /proc has only ticks.
func cpuClock(pid int) (time.Duration, error) {
	const scheduledTime = 2

	var t syscall.Timespec
	_, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, uintptr((^pid<<3)|scheduledTime), uintptr(unsafe.Pointer(&t)), 0)
	if errno != 0 {
		return 0, os.NewSyscallError("clock_gettime", errno)
	}

	return time.Duration(t.Nano()), nil
}
