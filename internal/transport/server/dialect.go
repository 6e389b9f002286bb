package server

// Dialect translates between another protocol and RESP2 for one session of a Relay. Users, limits
// and the order of replies then apply as to any other session.
type Dialect interface {
	// Next reads a request from the start of in, and returns its command and its size: 0 if it is
	// incomplete. render is called at most once, to append the response for the encoded reply. A
	// request without a command gets the reply OK. The arguments are valid until the next call.
	Next(in []byte, signedIn bool) (args [][]byte, n int, render func(dst, reply []byte) []byte)
	// Error appends the response for an encoded error that belongs to no request.
	Error(dst, reply []byte) []byte
}

// dialectArrival is a connection of Options.DialectListener.
type dialectArrival struct {
	arrival
	dialect Dialect
}

func (a dialectArrival) serve(s *Session) {
	s.deferred.dialect = a.dialect
	a.arrival.serve(s)
}

// startDialect serves Options.DialectListener by the transport of the first listener. s.mu is held.
func (s *Server) startDialect() error {
	if s.o.DialectListener == nil {
		return nil
	}
	second, err := s.besideFirst(s.o.DialectListener)
	if err != nil {
		return err
	}
	s.second = second
	return second.start(s, func(a arrival) { s.admit(dialectArrival{a, s.o.NewDialect(a.RemoteAddr())}) })
}

// refusalFor encodes why a connection is not served.
func refusalFor(a arrival, why string) []byte {
	reply := []byte("-" + why + "\r\n")
	if other, ok := a.(dialectArrival); ok {
		return other.dialect.Error(nil, reply)
	}
	return reply
}

// Translated reports whether the session speaks a Dialect. Any goroutine may call it.
func (s *Session) Translated() bool { return s.relayed && s.deferred.dialect != nil }

// processDialect is the loop of process for such a session.
func (s *Session) processDialect(in []byte) (n int, v verdict) {
	for d := s.deferred; n < len(in); {
		args, size, render := d.dialect.Next(in[n:], s.authed)
		if size == 0 {
			break
		}
		n, d.render = n+size, render
		if len(args) > 0 {
			s.execute(args, size)
		} else {
			s.beginCommand()
			s.w.Simple("OK")
			s.endCommand(nil, nil, size)
		}
		switch {
		case s.closing:
			return n, endSession
		case s.suspended != nil:
			return n, needWorker
		case n < len(in) && (s.passIsFull() || s.inFlightFull()):
			return n, runAgain
		}
	}
	return n, needBytes
}

// translate replaces the current reply, which was not deferred, by its response.
func (s *Session) translate() {
	d, end := s.deferred, len(s.w.Buf)
	if d.render == nil {
		d.render = d.dialect.Error
	}
	both := d.render(s.w.Buf, s.w.Buf[s.mark:])
	s.w.Buf, d.render = append(both[:s.mark], both[end:]...), nil
}
