package server

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

func bytesAcked(fd int) uint64 {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return info.Bytes_acked
}

func (c *loopConn) acked() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return bytesAcked(int(c.fd))
}

func (t *stdTransport) acked() (n uint64) {
	t.withSocket(func(fd uintptr) { n = bytesAcked(int(fd)) })
	return n
}

func (t *stdTransport) withSocket(fn func(fd uintptr)) { withSocketOf(t.conn, fn) }

func withSocketOf(conn net.Conn, fn func(fd uintptr)) {
	if secure, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = secure.NetConn()
	}
	if socket, ok := conn.(syscall.Conn); ok {
		if raw, err := socket.SyscallConn(); err == nil {
			_ = raw.Control(fn) // fails once it is closed
		}
	}
}
