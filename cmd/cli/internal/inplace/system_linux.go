package inplace

import (
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// holdSockets duplicates the descriptors of listening sockets, so that these stay open when their
// owners close them. It searches the process for them: memberlist does not show its sockets, and
// duplicates that were kept from the start would keep the ports open during an ordinary stop.
func holdSockets(wanted map[string]socket) (map[string]int, error) {
	open, err := listening()
	if err != nil {
		return nil, fmt.Errorf("the sockets of the process cannot be listed: %w", err)
	}

	held := map[string]int{}
	for role, name := range wanted {
		fd, found := open[name]
		if !found {
			release(held)
			return nil, fmt.Errorf("the %s socket is not open", role)
		}

		duplicate, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, unix.Stderr+1)
		if err != nil {
			release(held)
			return nil, fmt.Errorf("the %s socket cannot be held open: %w", role, err)
		}
		held[role] = duplicate
	}
	return held, nil
}

func release(held map[string]int) {
	for _, fd := range held {
		_ = unix.Close(fd) // nothing was written to it
	}
}

// listening returns the descriptors of the process's listeners and UDP sockets.
func listening() (map[socket]int, error) {
	files, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return nil, err
	}

	open := map[socket]int{}
	for _, file := range files {
		// These calls give 0 for what is no socket, or was closed meanwhile.
		fd, _ := strconv.Atoi(file.Name())
		kind, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
		accepts, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ACCEPTCONN)
		udp := kind == unix.SOCK_DGRAM
		if accepts == 0 && !udp {
			continue
		}

		name, _ := unix.Getsockname(fd)
		switch name := name.(type) {
		case *unix.SockaddrUnix:
			open[socket{path: name.Name, udp: udp}] = fd
		case *unix.SockaddrInet4:
			open[socketAt(netip.AddrFrom4(name.Addr), name.Port, udp)] = fd
		case *unix.SockaddrInet6:
			open[socketAt(netip.AddrFrom16(name.Addr), name.Port, udp)] = fd
		}
	}
	return open, nil
}

// execute replaces the program of this process, and leaves it the sockets.
func execute(binary string, sockets map[string]int) error {
	for _, fd := range sockets {
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETFD, 0); err != nil {
			return err
		}
	}

	// A handler does not outlast the call, and a reload would end the process before it has a new one.
	signal.Ignore(syscall.SIGHUP)
	return syscall.Exec(binary, os.Args, os.Environ())
}
