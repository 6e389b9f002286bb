package server

import (
	"cmp"
	"context"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// ListenShared listens with SO_REUSEPORT, so that a process of the same user can take the port
// over without a gap.
func ListenShared(addr string) (net.Listener, error) {
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) (err error) {
		fault := raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) })
		return cmp.Or(fault, err)
	}}
	if _, port, _ := net.SplitHostPort(addr); port == "0" {
		config.Control = nil // the kernel could pick a port that another process shares
	}
	config.SetMultipathTCP(false) // it has no socket filters
	return config.Listen(context.Background(), "tcp", addr)
}

// emptyBacklog prepares a listener for Close, which resets the connections that have not been
// accepted yet. It drops new SYNs, which their senders repeat, and waits for the others.
func emptyBacklog(ln net.Listener) {
	const flagsAt, syn, handshake, looks = 13, 0x02, 2 * time.Millisecond, 100
	tcp, ok := ln.(*net.TCPListener)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	dropSYN := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: flagsAt},
		{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: syn, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K},
		{Code: unix.BPF_RET | unix.BPF_K, K: ^uint32(0)},
	}
	_ = raw.Control(func(fd uintptr) { // all of this is best effort
		_ = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(dropSYN)), Filter: &dropSYN[0]})
		for look, empty := 0, 0; look < looks && empty < 2; look++ { // the last one must also be admitted
			<-time.After(handshake)
			if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err != nil || info.Unacked == 0 {
				empty++
			}
		}
	})
}
