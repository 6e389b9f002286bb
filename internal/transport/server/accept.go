package server

import (
	"cmp"
	"errors"
	"maps"
	"net"
	"slices"
	"time"
)

const (
	// Accepting fails when the process is out of file descriptors; it waits
	// between these bounds before it tries again.
	minAcceptDelay = 5 * time.Millisecond
	maxAcceptDelay = time.Second

	// maxRejecting bounds the connections that are told why they are refused;
	// beyond it they are just closed.
	maxRejecting = 64
	// lingerTime and lingerBytes bound how much a closing connection still
	// reads and drops, so that its last reply is not lost to a reset.
	lingerTime  = 200 * time.Millisecond
	lingerBytes = 1 << 20
)

const errMaxClients = "ERR max number of clients reached"

// accept runs until the listener is closed.
func (s *Server) accept(ln net.Listener, admit func(arrival)) {
	var delay time.Duration
	for {
		conn, err := ln.Accept()
		if err == nil {
			delay = 0
			admit(stdArrival{conn})
			continue
		}
		select {
		case <-s.quit:
			return
		default:
		}
		if s.deaf.Load() {
			return
		}
		if errors.Is(err, net.ErrClosed) {
			s.log.Error("listener closed", "err", err)
			return
		}
		delay = s.acceptFailed(err, delay)
		select {
		case <-time.After(delay):
		case <-s.quit:
			return
		}
	}
}

// acceptFailed returns how long to wait before the next attempt; before is the last such delay, or 0.
func (s *Server) acceptFailed(err error, before time.Duration) time.Duration {
	delay := min(max(2*before, minAcceptDelay), maxAcceptDelay)
	s.log.Warn("accept failed", "err", err, "retry", delay)
	return delay
}

// admit decides about a new connection and starts its session. It does not block.
func (s *Server) admit(a arrival) {
	stranger := s.isStranger(a.RemoteAddr())
	if stranger && !s.o.HasSecret {
		s.reportDenial(a.RemoteAddr())
		s.reject(a, errProtected)
		return
	}
	c := newSession(s, a)
	if stranger {
		c.confined = asStranger
	}
	s.mu.Lock()
	over := int64(len(s.sessions)-s.peers) - s.maxClients.Load() + 1 // if accepted
	switch perAddress := s.o.MaxClientsPerAddress; {
	case s.stopping:
		defer a.Close()
	case perAddress > 0 && s.perAddress[host(c.remote)] >= perAddress:
		defer s.reject(a, errAddressClients)
	case over > int64(s.o.PeerReserve):
		defer s.reject(a, errMaxClients)
	default:
		s.lastID++
		c.id, c.surplus = s.lastID, over > 0
		c.prepare()
		s.noteBacklog(c, a)
		s.sessions[c.id] = c
		s.countAddress(c, 1)
		s.counters.total.Add(1)
		a.serve(c)
	}
	s.mu.Unlock() // before the deferred I/O
}

// retire makes a session that is ending invisible to other clients at once; its
// connection may take a while to close. Any goroutine may call it, but not under a
// lock of the server.
func (s *Server) retire(c *Session) {
	s.hub.evict(c)
	c.endMonitor()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sessions[c.id] == c && !c.isPeer.Load() && !c.retired.Swap(true) {
		s.retired++
	}
}

// remove forgets a session that has ended.
func (s *Server) remove(c *Session) {
	s.o.Handler.Closed(c)
	c.endMulti()
	s.hub.forget(c)
	c.endMonitor()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sessions, c.id)
	if c.retired.Load() {
		s.retired--
	}
	if c.isPeer.Load() {
		s.peers--
	} else {
		s.countAddress(c, -1)
	}
}

// promote counts a session as a peer, or no longer.
func (s *Server) promote(c *Session, peer bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.isPeer.Swap(peer) == peer {
		return
	}
	if peer {
		s.peers++
		s.countAddress(c, -1)
	} else {
		s.peers--
		s.countAddress(c, 1)
	}
}

// snapshot returns the sessions in the order of their IDs.
func (s *Server) snapshot() []*Session {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.sessions))
	s.mu.Unlock()
	slices.SortFunc(all, func(a, b *Session) int { return cmp.Compare(a.id, b.id) })
	return all
}

// reject tells a connection why it is refused and closes it, without holding up
// the accept loop.
func (s *Server) reject(a arrival, why string) {
	s.counters.rejected.Add(1)
	if s.rejecting.Add(1) > maxRejecting {
		s.rejecting.Add(-1)
		a.Close()
		return
	}
	// Ends after at most two times lingerTime.
	s.work.Go(func() {
		defer s.rejecting.Add(-1)
		conn, err := a.conn()
		if err != nil {
			return
		}
		defer conn.Close()
		if conn.SetDeadline(time.Now().Add(lingerTime)) != nil { // with TLS, the write reads a handshake
			return
		}
		if _, err := conn.Write(refusalFor(a, why)); err == nil {
			linger(conn, make([]byte, 512))
		}
	})
}

// linger shuts down the sending side and drops what the other side still sends,
// for a short time: closing a TCP connection with unread bytes resets it, and a
// reset may destroy replies that are still on their way.
func linger(conn net.Conn, scratch []byte) {
	half, ok := conn.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil || conn.SetReadDeadline(time.Now().Add(lingerTime)) != nil {
		return
	}
	for left := lingerBytes; left > 0; {
		n, err := conn.Read(scratch)
		if err != nil {
			return
		}
		left -= n
	}
}

// LastSessionID returns the ID of the newest session. Unlike the count in Stats it is never reset.
func (s *Server) LastSessionID() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lastID
}
