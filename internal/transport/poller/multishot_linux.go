package poller

import (
	"os"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// More of linux/io_uring.h.
const (
	uringOpPoll   = 6
	uringOpCancel = 14

	uringSetupSubmitAll    = 1 << 7
	uringSetupSingleIssuer = 1 << 12
	uringSetupDeferWork    = 1 << 13
	uringFeatNoIOWait      = 1 << 17 // Linux 6.15; before it, a waiting loop would count as waiting for a disk
	uringEnterExtArg       = 1 << 3
	uringEnterNoIOWait     = 1 << 7
	uringRegisterBuffers   = 22

	uringSelectBuffer  = 1 << 5 // flag of an entry
	uringRecvPollFirst = 1 << 0
	uringRecvMultishot = 1 << 1
	uringHasBuffer     = 1 << 0 // flags of a result
	uringMoreToCome    = 1 << 1
)

const (
	// A multishot ring receives into so many buffers. Their odd size spreads them over the sets of
	// the processor's cache.
	Buffers    = 64
	BufferSize = 4<<10 + 64
	// shotEntries is room for MaxBatch sends, receives and cancellations, and one poll.
	shotEntries = 4 * MaxBatch
)

// providedBuffer is an entry of the queue of free buffers. The first one also holds its tail.
type providedBuffer struct {
	addr     uint64
	length   uint32
	id, tail uint16
}

// What a result is about. Numbers below MaxBatch are positions among the sends.
const (
	tagPoll = MaxBatch + iota
	tagCancel
	tagReceive = 1 << 63
)

// Multishot is a ring whose receives stay armed, so that one system call sends the replies, waits,
// and reads the next requests. It also watches a Poller, and takes the place of its Wait. A turn is:
//
//	Receive, Send, Cancel   queue requests, at most MaxBatch of each kind
//	Wait                    submits them and waits
//	Next                    until it has no more; the sends have their outcomes then
//	Events                  what the Poller has
//
// It belongs to the thread that opened it. The kernel works on it only within enter, so its memory
// needs no further synchronisation.
type Multishot struct {
	queues
	poller  *Poller
	polling bool          // the ring watches the poller's descriptor
	sends   []Transfer    // of this turn
	errno   syscall.Errno // of this turn's wait
	taken   int           // results of this turn
	fresh   int           // those of them since the last enter
	mapping []byte        // of free
	free    *[Buffers]providedBuffer
	buffers *[Buffers][BufferSize]byte
	limit   struct{ seconds, nanos int64 }
	arg     struct {
		_         uint64
		_, gather uint32
		limit     uint64
	}
}

// Received is one result of a receive.
type Received struct {
	Tag   uint64
	N     int32 // bytes in the buffer, if positive
	flags uint32
}

// Buffer returns the buffer that it has taken, if any. That is the caller's until Provide.
func (r Received) Buffer() (id uint16, ok bool) {
	return uint16(r.flags >> 16), r.flags&uringHasBuffer != 0
}

// Last reports that the receive is no longer armed: by the end of the connection, an error, a lack
// of buffers, or Cancel.
func (r Received) Last() bool { return r.flags&uringMoreToCome == 0 }

// OpenMultishot makes a ring beside p. The caller has locked its thread, until Close. It fails
// before Linux 6.15, and where io_uring is not allowed.
func OpenMultishot(p *Poller) (*Multishot, error) {
	m := &Multishot{poller: p}
	if err := m.open(); err != nil {
		return nil, err
	}
	return m, nil
}

func (m *Multishot) open() (err error) {
	if err := m.queues.open(shotEntries, uringSetupSubmitAll|uringSetupSingleIssuer|uringSetupDeferWork, uringFeatNoIOWait); err != nil {
		return err
	}
	if m.mapping, err = unix.Mmap(-1, 0, int(unsafe.Sizeof(*m.free)), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_ANON); err != nil {
		m.queues.close()
		return os.NewSyscallError("mmap", err)
	}
	m.free = (*[Buffers]providedBuffer)(unsafe.Pointer(&m.mapping[0]))
	queue := struct {
		addr    uint64
		entries uint32
		_       [7]uint32
	}{addr: address(&m.mapping[0]), entries: Buffers}
	if _, _, errno := syscall.Syscall6(unix.SYS_IO_URING_REGISTER, uintptr(m.fd), uringRegisterBuffers, uintptr(unsafe.Pointer(&queue)), 1, 0, 0); errno != 0 {
		m.Close()
		return os.NewSyscallError("io_uring_register", errno)
	}
	m.buffers = new([Buffers][BufferSize]byte)
	for id := range uint16(Buffers) {
		m.Provide(id)
	}
	return nil
}

// Close ends the ring and all its receives.
func (m *Multishot) Close() {
	m.queues.close()
	unix.Munmap(m.mapping)
}

// address is how the kernel is told of memory, which must not be on a stack.
func address[T any](p *T) uint64 { return uint64(uintptr(unsafe.Pointer(p))) }

// Provide gives a buffer to the kernel.
func (m *Multishot) Provide(id uint16) {
	b := &m.free[m.free[0].tail%Buffers]
	b.addr, b.length, b.id = address(&m.buffers[id]), BufferSize, id
	m.free[0].tail++
}

// Bytes returns a buffer that Next has handed out.
func (m *Multishot) Bytes(id uint16) *[BufferSize]byte { return &m.buffers[id] }

// Receive arms a receive, whose results carry tag, which is below 1<<63. The ring keeps the socket
// open until the last one.
func (m *Multishot) Receive(fd int32, tag uint64) {
	m.push(uringEntry{op: uringOpRecv, flags: uringSelectBuffer, ioprio: uringRecvMultishot | uringRecvPollFirst, fd: fd, user: tagReceive | tag})
}

// Cancel asks for the last result of a receive.
func (m *Multishot) Cancel(tag uint64) {
	m.push(uringEntry{op: uringOpCancel, addr: tagReceive | tag, user: tagCancel})
}

// Send queues the sends of this turn.
func (m *Multishot) Send(ts []Transfer) {
	m.sends = ts
	for i := range ts {
		t := &ts[i]
		t.N = len(t.Buf) // unless a result says otherwise
		m.push(uringEntry{op: uringOpSend, flags: uringSkipSuccess, fd: t.FD, addr: address(&t.Buf[0]), length: uint32(t.N),
			opFlags: unix.MSG_DONTWAIT | unix.MSG_NOSIGNAL | unix.MSG_WAITALL, user: uint64(i)})
	}
}

// Wait submits what was queued, and waits up to timeout ms (-1: no limit) for least results; after
// gather one is enough.
func (m *Multishot) Wait(timeout, least int, gather time.Duration) {
	if !m.polling {
		m.push(uringEntry{op: uringOpPoll, fd: int32(m.poller.fd), opFlags: unix.POLLIN, user: tagPoll})
		m.polling = true
	}
	m.taken, m.fresh = 0, 0
	m.errno = m.enter(timeout, least, uint32(gather.Microseconds()), m.poller.holds())
}

// Next returns the next result of a receive, and notes those of sends on its way.
func (m *Multishot) Next() (Received, bool) {
	for {
		r, ok := m.pop()
		if !ok {
			if m.fresh == 0 || m.fresh&int(m.resMask) != 0 {
				return Received{}, false
			}
			// The queue was full, so the kernel may have kept back more, also of sends.
			m.fresh = 0
			m.enter(0, 0, 0, true)
			continue
		}
		m.taken++
		m.fresh++
		switch {
		case r.user >= tagReceive:
			return Received{Tag: r.user &^ tagReceive, N: r.res, flags: r.flags}, true
		case r.user == tagPoll:
			m.polling = false
		case r.user < MaxBatch:
			m.sends[r.user].end(r.res)
		}
	}
}

// Events ends a turn, and returns the poller's events as its Wait does.
func (m *Multishot) Events() ([]unix.EpollEvent, error) {
	if err := m.poller.woke(m.taken, m.errno); err != nil || m.polling {
		return nil, err
	}
	return m.poller.Wait(0, 1)
}

// push queues a request for the next enter.
func (m *Multishot) push(e uringEntry) {
	m.entries[*m.sqTail&m.mask] = e
	*m.sqTail++
}

// pop takes the next result.
func (m *Multishot) pop() (r uringResult, ok bool) {
	if *m.cqHead == atomic.LoadUint32(m.cqTail) {
		return r, false
	}
	r = m.results[*m.cqHead&m.resMask]
	*m.cqHead++
	return r, true
}

// enter submits all requests and waits up to timeout ms (-1: no limit) for least results; after
// gather µs one is enough. Unless raw, it gives up its processor meanwhile.
func (m *Multishot) enter(timeout, least int, gather uint32, raw bool) (errno syscall.Errno) {
	flags, arg, size := uintptr(uringEnterGetEvents|uringEnterNoIOWait), uintptr(0), uintptr(0)
	switch {
	case timeout == 0:
		least = 0
	case timeout > 0 || least > 1:
		flags, arg, size = flags|uringEnterExtArg, uintptr(address(&m.arg)), unsafe.Sizeof(m.arg)
		m.arg.gather, m.arg.limit = 0, 0
		if least > 1 {
			m.arg.gather = gather
		}
		if timeout > 0 {
			m.limit.seconds, m.limit.nanos, m.arg.limit = int64(timeout/1e3), int64(timeout%1e3)*1e6, address(&m.limit)
		}
	}
	for {
		queued := uintptr(*m.sqTail - *m.sqHead)
		if raw {
			_, _, errno = syscall.RawSyscall6(unix.SYS_IO_URING_ENTER, uintptr(m.fd), queued, uintptr(least), flags, arg, size)
			// A call that has submitted something does not say why it ends without a result. Only a short timeout does so often.
			if errno == unix.EINTR || (errno == 0 && *m.cqHead == *m.cqTail && (timeout < 0 || timeout >= interruptEvery)) {
				m.poller.yield()
			}
		} else {
			_, errno = m.poller.waitReleased(unix.SYS_IO_URING_ENTER, uintptr(m.fd), queued, uintptr(least), flags, arg, size)
		}
		if errno == unix.ETIME || errno == unix.EAGAIN || errno == unix.EBUSY {
			errno = 0
		}
		if *m.sqTail == *m.sqHead || errno != 0 && errno != unix.EINTR {
			return errno
		}
	}
}
