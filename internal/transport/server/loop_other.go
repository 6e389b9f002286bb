//go:build !linux

package server

import (
	"errors"
	"io"
	"net"
)

func (*Server) startLoops(net.Listener) (acceptor, error) { return nil, errors.New("they need Linux") }

// populate leaves the pages of a buffer to come in as they are written.
func populate([]byte) {}

func (*stdTransport) acked() uint64 { return 0 }

func adopt(net.Listener, int, net.Conn, func()) io.ReadWriteCloser { return nil }

// ListenShared listens. Only on Linux can another process share the port.
func ListenShared(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

func emptyBacklog(net.Listener) {}

func hasSuccessor(net.Listener) bool { return false }

func (*stdTransport) hungUp() bool { return false }

func tryUring() error { return errors.New("it needs Linux") }
