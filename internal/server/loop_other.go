//go:build !linux

package server

import (
	"errors"
	"net"
)

func (*Server) startLoops(net.Listener) (acceptor, error) { return nil, errors.New("they need Linux") }

// populate leaves the pages of a buffer to come in as they are written.
func populate([]byte) {}

func (*stdTransport) acked() uint64 { return 0 }
