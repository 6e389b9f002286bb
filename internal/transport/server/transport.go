package server

import (
	"fmt"
	"net"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// The values of Options.IO.
const (
	IOAuto  = "auto"  // the first of IOUring, IOEpoll and IOStd that is possible
	IOStd   = "std"   // a goroutine for each connection; every platform
	IOEpoll = "epoll" // a few loops over epoll; Linux
	IOUring = "uring" // the same loops with transfers in batches by io_uring; Linux 5.19
)

// IOs lists the values that Options.IO takes.
func IOs() []string { return []string{IOAuto, IOUring, IOEpoll, IOStd} }

// MaxLoops bounds Options.Loops.
const MaxLoops = 256

// transport moves the bytes of one session. No method blocks, and all but book may be called from
// any goroutine.
type transport interface {
	// interrupt makes the session check its stop flag. With cut it closes the connection at once.
	interrupt(cut bool)
	// wake makes an idle session send its pushed messages.
	wake()
	// queued returns the bytes of replies that wait to be sent.
	queued() int
	// book charges the session's buffers to the budget. Without force it fails if there is no room.
	book(force bool) bool
	// heavy returns the session's share of budget.heavy.
	heavy() int64
	// sending reports whether large replies are on their way out, whose memory is free afterwards.
	sending() bool
	// markSlow stops other sessions from waiting for this one's large replies.
	markSlow()
	// acked returns the bytes that the client's TCP stack has acknowledged, or 0 if unknown.
	acked() uint64
	// probe has the kernel probe a silent client often, or ends that. outOfReach reports that it gets no answers.
	probe(often bool)
	outOfReach() bool
	// inputWaits reports whether bytes of the client wait in the socket. It is false where the system does not tell.
	inputWaits() bool
}

// acceptor is a listener together with the transport of its connections.
type acceptor interface {
	net.Listener
	// start has admit called for each connection, until Close. It does not block.
	start(s *Server, admit func(arrival)) error
}

// arrival is an accepted connection that has no session yet.
type arrival interface {
	RemoteAddr() net.Addr
	LocalAddr() net.Addr
	Close() error
	// serve sets the session's transport and starts it. It does not block.
	serve(*Session)
	// conn turns it into a net.Conn, or closes it.
	conn() (net.Conn, error)
}

// chooseTransport returns the acceptor that replaces ln. s.mu is held.
func (s *Server) chooseTransport(ln net.Listener) (acceptor, error) {
	s.io = IOStd
	if s.o.IO == IOStd {
		return s.stdAcceptor(ln), nil
	}
	loops, err := s.startLoops(ln)
	switch {
	case err == nil:
		return loops, nil
	case s.o.IO != IOAuto:
		return nil, fmt.Errorf("server: io %s: event loops are not available: %w; choose io auto or std: %w", s.o.IO, err, errs.ErrConfig)
	}
	s.log.Debug("event loops are not available; using a goroutine per connection", "io", IOStd, "why", err)
	return s.stdAcceptor(ln), nil
}

// stdAcceptor gives each connection of ln a goroutine.
func (s *Server) stdAcceptor(ln net.Listener) acceptor {
	if _, plain := ln.(*net.UnixListener); s.o.TLS != nil && !plain {
		ln = s.o.TLS.Listener(ln)
	}
	return stdListener{ln}
}

// IO returns the transport in use: IOStd, IOEpoll or IOUring; "" before Start.
func (s *Server) IO() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.io
}
