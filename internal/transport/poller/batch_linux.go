package poller

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// MaxBatch is how many events a wait returns, and how many transfers are made together.
const MaxBatch = 128

// Transfer is one receive or send: FD and Buf go in, the outcome comes out.
type Transfer struct {
	FD    int32
	Buf   []byte        // not empty; for a ring, not on a stack
	N     int           // bytes moved, 0 with any Errno; a receive of 0 without Errno is the end
	Errno syscall.Errno // EAGAIN: nothing to do now
}

// IO moves the bytes of many connections by as few system calls as it can.
// No call blocks, and nothing is in flight when one returns. At most MaxBatch
// transfers come at once.
type IO interface {
	Receive([]Transfer)
	Send([]Transfer)
	Close()
}

// Plain is the IO that makes one system call for each transfer. The calls are raw: they never
// block, so telling the scheduler would be for nothing.
type Plain struct{}

func (Plain) Receive(ts []Transfer) {
	for i := range ts {
		ts[i].Receive()
	}
}

func (Plain) Send(ts []Transfer) {
	for i := range ts {
		ts[i].Send()
	}
}

func (Plain) Close() {}

// Receive reads by a system call of its own.
func (t *Transfer) Receive() { t.call(unix.SYS_RECVFROM, unix.MSG_DONTWAIT) }

// Send writes by a system call of its own.
func (t *Transfer) Send() { t.call(unix.SYS_SENDTO, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL) }

func (t *Transfer) call(number, flags uintptr) {
	for {
		n, _, errno := syscall.RawSyscall6(number, uintptr(t.FD), uintptr(unsafe.Pointer(&t.Buf[0])), uintptr(len(t.Buf)), flags, 0, 0)
		if errno != unix.EINTR {
			t.N, t.Errno = 0, errno
			if errno == 0 {
				t.N = int(n)
			}
			return
		}
	}
}

// SendVector sends up to the whole of parts, which is not empty, by one call.
func SendVector(fd int32, parts []unix.Iovec) (int, syscall.Errno) {
	msg := unix.Msghdr{Iov: &parts[0]}
	msg.SetIovlen(len(parts))
	for {
		n, _, errno := syscall.RawSyscall(unix.SYS_SENDMSG, uintptr(fd), uintptr(unsafe.Pointer(&msg)), unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
		if errno != unix.EINTR {
			return int(n), errno
		}
	}
}
