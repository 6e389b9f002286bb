package server

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The first loop accepts the connections. A goroutine for that would have to be woken by the
// runtime's poller, and then to wake the loop, which costs a sixth of a short connection.

const (
	// keepAliveSeconds is when a silent connection is probed, and how often, as the
	// net package does for those that it accepts.
	keepAliveSeconds = 15
	// maxAccepts is how many connections are accepted in one iteration.
	maxAccepts = 32
	// maxKernelUnsent bounds what the kernel takes of replies that it cannot send yet, since no budget
	// sees them there. It is enough for any reply that does not wait for memory before it is made.
	maxKernelUnsent = largeSize
)

// socketListener is a TCP or Unix listener of package net.
type socketListener interface {
	net.Listener
	syscall.Conn
}

// rawListener accepts rawArrivals, which inherit the options of its socket.
type rawListener struct {
	net.Listener // closed by start, so that the runtime's poller forgets the socket
	loopPool

	// Owned by the first loop.
	admit func(arrival)
	last  *net.TCPAddr  // local address of the last connection; most have the same
	delay time.Duration // after the last failure in a row

	mu     sync.Mutex
	socket socket // a duplicate; its descriptor is -1 after Close
}

func newRawListener(ln socketListener, loops []*loop) (*rawListener, error) {
	fd, err := duplicate(ln)
	if err != nil {
		return nil, err
	}
	if !isUnix(ln.Addr()) {
		err = inherit(fd)
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return &rawListener{Listener: ln, loopPool: loopPool{loops: loops}, socket: socket{fd: int32(fd)}}, nil
}

// inherit sets the options that accepted connections should have.
func inherit(fd int) (err error) {
	for _, o := range []struct{ level, name, value int }{
		{unix.IPPROTO_TCP, unix.TCP_NODELAY, 1},
		{unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1},
		{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, keepAliveSeconds},
		{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, keepAliveSeconds},
	} {
		if e := unix.SetsockoptInt(fd, o.level, o.name, o.value); e != nil {
			err = errors.Join(err, fmt.Errorf("socket option %d: %w", o.name, e))
		}
	}
	return err
}

// beside serves another listener on the same loops.
func (l *rawListener) beside(ln net.Listener) (acceptor, error) {
	return newRawListener(ln.(socketListener), l.loops)
}

func (l *rawListener) start(_ *Server, admit func(arrival)) error {
	l.Listener.Close()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.admit, l.socket.l = admit, l.loops[0]
	l.socket.l.sockets.Store(l.socket.fd, l.acceptReady)
	return l.socket.watch(unix.EPOLL_CTL_ADD, unix.EPOLLIN)
}

// Close stops accepting, and makes the loops notice that the server is stopping.
func (l *rawListener) Close() (err error) {
	for _, loop := range l.loops {
		loop.wake()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.socket.fd < 0 {
		return net.ErrClosed
	}
	_ = l.socket.watch(unix.EPOLL_CTL_DEL, 0) // closing does that too, unless there is a duplicate
	err, l.socket.fd = l.socket.Close(), -1
	return err
}

// withSocket calls fn unless the listener is closed. Accepting goes on meanwhile.
func (l *rawListener) withSocket(fn func(fd int)) {
	l.mu.Lock()
	fd, err := unix.FcntlInt(uintptr(l.socket.fd), unix.F_DUPFD_CLOEXEC, 0)
	l.mu.Unlock()
	if err == nil {
		defer unix.Close(fd)
		fn(fd)
	}
}

// acceptReady admits the connections that wait.
func (l *rawListener) acceptReady() {
	for range maxAccepts {
		switch a, errno := l.accept(); errno {
		case 0:
			l.delay = 0
			l.admit(a)
		case unix.EINTR, unix.ECONNABORTED:
		case unix.EAGAIN:
			return
		default:
			l.pause(os.NewSyscallError("accept4", errno))
			return
		}
	}
}

// pause stops accepting for a while after a failure, which epoll would repeat at once.
func (l *rawListener) pause(err error) {
	l.delay = l.loops[0].srv.acceptFailed(err, l.delay)
	l.watch(0)
	time.AfterFunc(l.delay, func() { l.watch(unix.EPOLLIN) })
}

func (l *rawListener) watch(events uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.socket.fd >= 0 {
		_ = l.socket.watch(unix.EPOLL_CTL_MOD, events) // fails only if the loop has ended
	}
}

// accept takes one connection. Its calls are raw: they never block, and those of package unix make
// another one for each address.
func (l *rawListener) accept() (*rawArrival, unix.Errno) {
	var sa unix.RawSockaddrInet6
	size := uint32(unsafe.Sizeof(sa))
	fd, errno := uintptr(0), unix.EAGAIN
	l.mu.Lock()
	if l.socket.fd >= 0 {
		fd, _, errno = syscall.RawSyscall6(unix.SYS_ACCEPT4, uintptr(l.socket.fd), uintptr(unsafe.Pointer(&sa)), uintptr(unsafe.Pointer(&size)),
			unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0, 0)
	}
	l.mu.Unlock()
	if errno != 0 {
		return nil, errno
	}
	idlest := slices.MinFunc(l.loops, func(a, b *loop) int { return cmp.Compare(a.load.Load(), b.load.Load()) })
	if path := l.Addr(); isUnix(path) {
		return &rawArrival{fd: int(fd), remote: path, local: path, loop: idlest}, 0
	}
	boundUnsent(fd)
	remote := tcpAddr(&sa)
	if l.last == nil || l.Addr().(*net.TCPAddr).IP.IsUnspecified() {
		size = uint32(unsafe.Sizeof(sa))
		_, _, errno = syscall.RawSyscall(unix.SYS_GETSOCKNAME, fd, uintptr(unsafe.Pointer(&sa)), uintptr(unsafe.Pointer(&size)))
		if errno != 0 {
			unix.Close(int(fd))
			return nil, errno
		}
		local := tcpAddr(&sa)
		if l.last == nil || l.last.Zone != local.Zone || !slices.Equal(l.last.IP, local.IP) {
			l.last = local
		}
	}
	return &rawArrival{fd: int(fd), remote: remote, local: l.last, loop: idlest}, 0
}

// boundUnsent applies maxKernelUnsent, where the system can. A listener that offers Multipath TCP, as
// Go's do, does not pass this option on.
func boundUnsent(fd uintptr) {
	most := int32(maxKernelUnsent)
	syscall.RawSyscall6(unix.SYS_SETSOCKOPT, fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, uintptr(unsafe.Pointer(&most)), unsafe.Sizeof(most), 0)
}

// tcpAddr is the net package's form of an address of either family.
func tcpAddr(sa *unix.RawSockaddrInet6) *net.TCPAddr {
	t := &net.TCPAddr{Port: int(binary.BigEndian.Uint16((*[2]byte)(unsafe.Pointer(&sa.Port))[:]))}
	if sa.Family == unix.AF_INET {
		t.IP = slices.Clone((*unix.RawSockaddrInet4)(unsafe.Pointer(sa)).Addr[:])
		return t
	}
	t.IP = slices.Clone(sa.Addr[:])
	if sa.Scope_id != 0 {
		t.Zone = fmt.Sprint(sa.Scope_id)
		if i, err := net.InterfaceByIndex(int(sa.Scope_id)); err == nil {
			t.Zone = i.Name
		}
	}
	return t
}
