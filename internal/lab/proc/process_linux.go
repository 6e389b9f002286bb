package proc

import (
	"syscall"
	"time"
	"unsafe"
)

// dieWithParent makes the kernel end the child when its parent ends, by a signal,
// a panic or in good order, so that nobody leaves servers behind.
func dieWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

// exactCPU reads the clock of clock_getcpuclockid(3); 0 if the process has ended.
func exactCPU(pid int) time.Duration {
	const scheduledTime = 2
	var t syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, uintptr(^pid<<3|scheduledTime), uintptr(unsafe.Pointer(&t)), 0)

	return time.Duration(t.Nano())
}
