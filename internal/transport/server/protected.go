package server

import (
	"net"
	"time"
)

// Protected mode: while the default user has no password, a client of another machine is a stranger and gets DENIED.
//
// A server without a secret says so at once, as Redis does. One with a secret cannot tell a stranger from a member or
// a proxy before the first command. It accepts the connection, and lets it send nothing but the proof of a secret.

const errProtected = "DENIED ring-cache is running in protected mode because no password is set. " +
	"In this mode connections are only accepted from the loopback interface. " +
	"If you want to connect from external computers you may adopt one of the following solutions: " +
	"1) Set a password with the option 'password', or with the command 'CONFIG SET requirepass' from the loopback interface. " +
	"2) If only trusted clients can reach it, restart it with '--protected-mode no'. " +
	"NOTE: You only need to do one of the above things in order for the node to start accepting connections from the outside."

// isStranger reports whether protected mode applies to a new connection.
func (s *Server) isStranger(remote net.Addr) bool {
	if s.o.Unprotected || !s.users.Default().Rules().NoPass() || isLocal(remote) {
		return false
	}

	return !s.o.HasSecret || !s.isBoundTo(remote)
}

// isBoundTo reports whether the server listens on just the IP address that a client comes from. A member that is bound
// to one address has no port on loopback, so this is the only way in for a client of its own machine.
//
// A server on all interfaces makes no such exception: in a rootless container, the clients of a published port seem to
// come from the container's own address.
func (s *Server) isBoundTo(remote net.Addr) bool {
	bound, isTCP := s.Addr().(*net.TCPAddr)

	return isTCP && bound.IP.Equal(remote.(*net.TCPAddr).IP)
}

// reportDenial tells the operator about protected mode, since many clients hide the reply.
func (s *Server) reportDenial(remote net.Addr) {
	now := s.elapsed()
	due := s.nextDenial.Load()
	if int64(now) < due || !s.nextDenial.CompareAndSwap(due, int64(now+time.Minute)) {
		return
	}

	s.log.Warn("protected mode has refused a client of another machine: set password, or protected-mode no", "remote", addrText(remote))
	if s.o.Denied != nil {
		s.o.Denied(remote)
	}
}

// deny ends the session of a stranger who has not proved a secret.
func (s *Session) deny() {
	s.srv.counters.rejected.Add(1)
	s.srv.reportDenial(s.remote)
	s.w.Error(errProtected)
	s.closing = true
}

// Welcome says that a client has proved the cluster secret. It is then treated as one of this machine, and no more:
// if the default user has a password, the client still has to log in.
func (s *Session) Welcome() {
	if s.confined == asStranger {
		s.confined = unconfined
		s.setAuthed(s.srv.openDefault())
	}
}
