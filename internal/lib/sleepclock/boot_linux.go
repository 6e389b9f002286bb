package sleepclock

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// SinceBoot reads the clock that counts from boot, suspensions included. It is 0 if there is none.
func SinceBoot() time.Duration {
	var ts unix.Timespec
	// A raw call, because an ordinary one wakes the runtime's monitor thread.
	if _, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&ts)), 0); errno != 0 {
		return 0
	}
	return time.Duration(ts.Nano())
}
