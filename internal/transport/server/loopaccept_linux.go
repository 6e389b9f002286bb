package server

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"

	"golang.org/x/sys/cpu"
	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/transport/poller"
)

// rawArrival is an accepted connection as a non-blocking descriptor that the
// runtime's poller does not know: each packet would wake that one too.
type rawArrival struct {
	fd            int
	remote, local net.Addr
	loop          *loop
}

func (a *rawArrival) RemoteAddr() net.Addr { return a.remote }
func (a *rawArrival) LocalAddr() net.Addr  { return a.local }
func (a *rawArrival) Close() error         { return unix.Close(a.fd) }

func (a *rawArrival) serve(s *Session) {
	c := &loopConn{buffers: buffers{srv: s.srv, s: s}, assigned: a.loop, l: a.loop.loopPool.loopFor(a.loop), fd: int32(a.fd)}
	s.transport = c
	if s.relayed {
		s.deferred.loopIndex = a.loop.loopIndex
	}
	a.loop.load.Add(1)
	if s.srv.o.TLS != nil && !isUnix(a.local) {
		c.tls = new(secure)
		c.state = awaitingHello
	}
	c.l.post(c, arrived)
}

func (a *rawArrival) conn() (net.Conn, error) {
	f := os.NewFile(uintptr(a.fd), "session")
	defer f.Close() // FileConn duplicates the descriptor
	conn, err := net.FileConn(f)
	if store := a.loop.srv.o.TLS; err == nil && store != nil && !isUnix(a.local) {
		conn = store.Server(conn)
	}
	return conn, err
}

// startLoops starts the event loops for a listener and sets s.io. They end when the server has
// stopped and their last connection is gone. If it fails, ln is still usable.
func (s *Server) startLoops(ln net.Listener) (_ acceptor, err error) {
	socket, ok := ln.(socketListener)
	if !ok {
		return nil, fmt.Errorf("they need a TCP listener or a Unix socket, not a %T", ln)
	}
	io := IOEpoll
	if s.o.IO != IOEpoll {
		switch err := poller.TryUring(); {
		case err == nil:
			io = IOUring
		case s.o.IO == IOUring:
			return nil, err
		default:
			s.log.Debug("io_uring is not available", "why", err)
		}
	}
	l, err := newRawListener(socket, nil)
	if err != nil {
		return nil, err
	}
	count := cmp.Or(s.o.Loops, min(runtime.GOMAXPROCS(0), runtime.NumCPU(), MaxLoops))
	for err == nil && len(l.loops) < count {
		err = l.addLoop(s, io)
	}
	if err != nil {
		for _, loop := range l.loops {
			loop.release()
		}
		return nil, errors.Join(err, unix.Close(int(l.socket.fd)))
	}
	// The sessions of a Relay share the upstream connections of their loop. On fewer loops, more of them would wait for
	// one slow command.
	if count > 1 && l.loops[0].poller.MayHold() && s.o.Relay == nil {
		l.working.Store(1)
	}
	gate := newHandshakeGate(s.o.BufferLimit)
	for _, loop := range l.loops {
		loop.handshakes.gate = gate
		s.work.Go(loop.run)
	}
	s.io = io
	s.log.Debug("using event loops", "io", io, "loops", count)
	return l, nil
}

func (l *rawListener) addLoop(s *Server, io string) (err error) {
	added := &loop{srv: s, loopPool: &l.loopPool, loopIndex: len(l.loops), io: poller.Plain{}, workers: workers{next: make(chan *loopConn)}}
	if io == IOUring {
		if added.io, err = poller.OpenUring(); err != nil {
			return err
		}
	}
	if err := added.poller.Open(s.o.HoldProcessor); err != nil {
		added.io.Close()
		return err
	}
	added.batchDelay.limit = s.o.BatchDelay
	added.poller.SetDelay(s.o.BatchDelay / sleepShare)
	if io == IOUring && s.o.Relay == nil && !cpu.IsBigEndian { // where the kernel wants the events of a poll swapped
		added.streams.after = s.o.streamAfter
		if added.poller.MayHold() {
			added.streams.after = cmp.Or(s.o.streamAfter, streamAfter)
		}
	}
	l.loops = append(l.loops, added)
	return nil
}

func tryUring() error { return poller.TryUring() }
