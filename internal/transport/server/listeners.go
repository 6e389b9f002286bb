package server

import "net"

// startMore serves Options.MoreListeners. s.mu is held.
func (s *Server) startMore() error {
	for i, ln := range s.more {
		next, err := s.besideFirst(ln)
		if err != nil {
			return err
		}

		s.more[i] = next
		if err := next.start(s, s.admit); err != nil {
			return err
		}
	}
	return nil
}

// besideFirst gives a listener the transport of the first one. s.mu is held.
func (s *Server) besideFirst(ln net.Listener) (acceptor, error) {
	type withLoops interface {
		beside(net.Listener) (acceptor, error)
	}

	if first, ok := s.listener.(withLoops); ok {
		return first.beside(ln)
	}
	return s.stdAcceptor(ln), nil
}

func isUnix(a net.Addr) bool {
	_, ok := a.(*net.UnixAddr)
	return ok
}
