package main

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"syscall"
)

// These are from sock_diag(7) and struct tcp_info.
const (
	diagByFamily    = 20
	diagInfo        = 2 // the attribute that holds a tcp_info
	diagRequestSize = 56
	diagMessageSize = 72
	tcpEstablished  = 1

	bytesAckedAt    = 120
	bytesReceivedAt = 128
)

// eachSocket lists the established TCP connections over IPv4, as ss -ti does.
func eachSocket(visit func(socket)) error {
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_RAW|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)

	request := make([]byte, syscall.NLMSG_HDRLEN+diagRequestSize)
	binary.NativeEndian.PutUint32(request, uint32(len(request)))
	binary.NativeEndian.PutUint16(request[4:], diagByFamily)
	binary.NativeEndian.PutUint16(request[6:], syscall.NLM_F_REQUEST|syscall.NLM_F_DUMP)
	copy(request[syscall.NLMSG_HDRLEN:], []byte{syscall.AF_INET, syscall.IPPROTO_TCP, 1 << (diagInfo - 1)})
	binary.NativeEndian.PutUint32(request[syscall.NLMSG_HDRLEN+4:], 1<<tcpEstablished)
	if _, err := syscall.Write(fd, request); err != nil {
		return err
	}

	buffer := make([]byte, 32<<10) // the most that the kernel sends at a time
	for {
		n, err := syscall.Read(fd, buffer)
		if err != nil {
			return err
		}
		messages, err := syscall.ParseNetlinkMessage(buffer[:n])
		if err != nil {
			return err
		}

		for _, message := range messages {
			if message.Header.Type == syscall.NLMSG_DONE {
				return nil
			}
			if message.Header.Type != diagByFamily {
				return errors.New("this kernel does not list its TCP sockets; it needs the module tcp_diag")
			}
			if s, ok := readSocket(message.Data); ok {
				visit(s)
			}
		}
	}
}

// readSocket reads a struct inet_diag_msg, and the attributes that follow it.
func readSocket(message []byte) (s socket, ok bool) {
	s.local = netip.AddrPortFrom(netip.AddrFrom4([4]byte(message[8:])), binary.BigEndian.Uint16(message[4:]))
	s.remote = netip.AddrPortFrom(netip.AddrFrom4([4]byte(message[24:])), binary.BigEndian.Uint16(message[6:]))
	s.id = binary.NativeEndian.Uint64(message[44:])

	for rest := message[diagMessageSize:]; len(rest) >= syscall.SizeofRtAttr+bytesReceivedAt+8; {
		if binary.NativeEndian.Uint16(rest[2:]) == diagInfo {
			info := rest[syscall.SizeofRtAttr:]
			s.bytes = binary.NativeEndian.Uint64(info[bytesAckedAt:]) + binary.NativeEndian.Uint64(info[bytesReceivedAt:])
			return s, true
		}

		padded := (int(binary.NativeEndian.Uint16(rest)) + 3) &^ 3
		rest = rest[min(len(rest), max(padded, syscall.SizeofRtAttr)):]
	}

	return s, false
}
