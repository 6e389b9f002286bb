package poller

import (
	"encoding/binary"
	"os"
	"runtime/debug"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// WakeToken marks the event that Wake causes.
const WakeToken = -1

// maxInterruptions is after how many interrupted waits in a row a loop counts as idle and gives up
// its processor.
const maxInterruptions = 3

// interruptEvery is after how many ms the runtime interrupts a goroutine at the earliest.
const interruptEvery = 10

// Poller waits for the descriptors of a loop.
//
// Giving up the processor around a wait, as a blocking system call of Go does,
// costs more than a request when few connections are ready at once. So a poller
// that may hold its processor waits by a raw call: the scheduler believes that
// the goroutine is running. When it wants it to stop, for a garbage collection or
// because others wait, its preemption signal interrupts the call, and the loop
// yields. That takes a processor for each loop and one for all other goroutines.
// A loop that has had nothing to do for a while waits the ordinary way, so that
// an idle node is not woken a hundred times a second.
type Poller struct {
	fd, wakeFD int
	hold       bool
	delay      int64 // ns that it waits for a batch
	idle       int   // interrupted waits in a row
	yielded    bool  // see yield
	wakes      int   // while idle, since
	since      time.Time
	events     [MaxBatch]unix.EpollEvent
}

// Open makes the descriptors. With hold, waits may keep the processor.
func (p *Poller) Open(hold bool) (err error) {
	if p.fd, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return os.NewSyscallError("epoll_create1", err)
	}
	if p.wakeFD, err = unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC); err != nil {
		unix.Close(p.fd)
		return os.NewSyscallError("eventfd", err)
	}
	p.hold = hold && preemptsBySignal()
	if err = p.Control(unix.EPOLL_CTL_ADD, p.wakeFD, unix.EPOLLIN|unix.EPOLLET, WakeToken, 0); err != nil {
		p.Close()
	}
	return err
}

// preemptsBySignal reports whether the runtime will interrupt a raw wait. Without
// that, a loop that held its processor would stop the next collection, and with it
// the process, until a client sends something.
func preemptsBySignal() bool {
	settings := os.Getenv("GODEBUG")
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "DefaultGODEBUG" {
				settings = s.Value + "," + settings
			}
		}
	}
	on := true
	for setting := range strings.SplitSeq(settings, ",") {
		if value, ok := strings.CutPrefix(setting, "asyncpreemptoff="); ok {
			on = value == "0"
		}
	}
	return on
}

// MayHold reports whether waits may keep the processor. The caller then locks its thread.
func (p *Poller) MayHold() bool { return p.hold }

// SetDelay sets how long Wait sleeps for more events.
func (p *Poller) SetDelay(d time.Duration) { p.delay = int64(d) }

// Close ends the poller.
func (p *Poller) Close() {
	unix.Close(p.wakeFD)
	unix.Close(p.fd)
}

// Control adds or changes a descriptor. token and generation come back with its
// events.
func (p *Poller) Control(op, fd int, events uint32, token, generation int32) error {
	e := unix.EpollEvent{Events: events, Fd: token, Pad: generation}
	return os.NewSyscallError("epoll_ctl", unix.EpollCtl(p.fd, op, fd, &e))
}

// awaitBatch returns at least that many events, or those that are there after a short sleep.
func (p *Poller) awaitBatch(least int) []unix.EpollEvent {
	for looks := 0; ; looks++ {
		n, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(p.fd), uintptr(unsafe.Pointer(&p.events[0])),
			uintptr(len(p.events)), 0, 0, 0)
		switch {
		case errno != 0:
			return nil
		case int(n) >= least || looks > 0 || n == 1 && p.events[0].Fd == WakeToken: // that event comes only once
			return p.events[:n]
		}
		batchSleep(p.delay)
	}
}

// Wake makes Wait return, the one under way or the next. It may be called from
// any goroutine until Close. The descriptor is watched for edges: each write is an
// event, and nobody has to read what adds up.
func (p *Poller) Wake() {
	var one [8]byte
	binary.NativeEndian.PutUint64(one[:], 1)
	syscall.RawSyscall(unix.SYS_WRITE, uintptr(p.wakeFD), uintptr(unsafe.Pointer(&one)), uintptr(len(one)))
}

// busyAgain counts a wake-up of an idle loop, and reports whether they come faster than the runtime
// would interrupt it. Probes and rows of history do not, and are not worth holding a processor for.
func (p *Poller) busyAgain() bool {
	const wakes, each = 32, 10 * time.Millisecond
	p.wakes++
	if p.wakes < wakes {
		return false
	}
	began := p.since
	p.wakes, p.since = 0, time.Now()
	return p.since.Sub(began) < wakes*each
}

// Wait returns the ready events, valid until the next call, after at most timeout ms (-1: no
// limit). If there are fewer than least and the loop holds its processor, it sleeps briefly and
// polls again.
func (p *Poller) Wait(timeout, least int) ([]unix.EpollEvent, error) {
	if p.hold && least > 1 && timeout != 0 {
		if events := p.awaitBatch(least); len(events) > 0 {
			p.idle = 0
			return events, nil
		}
	}
	raw := timeout
	if !p.holds() {
		raw = 0 // look first: a busy loop need not tell the scheduler
	}
	n, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(p.fd), uintptr(unsafe.Pointer(&p.events[0])),
		uintptr(len(p.events)), uintptr(raw), 0, 0)
	if errno == unix.EINTR {
		p.yield()
	}
	if errno == 0 && n == 0 && raw != timeout {
		n, errno = p.waitReleased(unix.SYS_EPOLL_PWAIT, uintptr(p.fd), uintptr(unsafe.Pointer(&p.events[0])),
			uintptr(len(p.events)), uintptr(timeout), 0, 0)
	}
	if errno != 0 {
		n = 0
	}
	return p.events[:n], p.woke(int(n), errno)
}

// holds reports whether the next wait keeps the processor.
func (p *Poller) holds() bool { return p.hold && p.idle < maxInterruptions }

// woke takes the outcome of a wait that gave n events.
func (p *Poller) woke(n int, errno syscall.Errno) error {
	p.yielded = p.yielded && n == 0

	switch {
	case errno == unix.EINTR:
		p.idle++
	case errno != 0:
		return errno
	case n > 0 && (p.idle < maxInterruptions || p.busyAgain()):
		p.idle = 0
	}
	return nil
}

// ExactSleep removes the timer slack of the calling thread until restore is called.
func ExactSleep() (restore func()) {
	syscall.RawSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, 1, 0)
	return func() { syscall.RawSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, 0, 0) } // the default
}

// batchSleep sleeps for nanos, less if a signal comes. The scheduler is not told.
func batchSleep(nanos int64) {
	t := unix.NsecToTimespec(nanos)
	syscall.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&t)), 0, 0)
}
