package server

import "github.com/ringcache/ringcache/internal/protocol/protection"

// A parked reply is a deferred one that waits for another client, and not for a server. The command
// that ends the wait may come later on the same connection, so the session must go on reading.

// Hurrier is the Owner of a Reply that may be parked.
type Hurrier interface {
	// Hurry asks for the reply without further waiting, because its session has ended or can hold
	// no more. It may come repeatedly and after Finish, but not after Release. It must not block.
	Hurry()
}

// Park is Defer and Reply.Park in one, and needs no Relay. The server never writes to r.Buf.
func (s *Session) Park(r *Reply, size int) {
	if s.deferred == nil {
		s.deferred = new(deferred)
	}
	if s.hasDeferred() {
		s.deferred.multiplexes.Store(true)
	} else {
		s.deferred.heldUp.since = 0
	}
	s.Defer(r, size)
	r.parked.Store(true)
	s.deferred.parked.Add(1)
}

// Multiplexes reports whether a reply has ever stood behind one of Session.Park, as happens when callers
// share the connection. Any goroutine may call it once a reply was parked.
func (s *Session) Multiplexes() bool { return s.deferred.multiplexes.Load() }

// Park says that a deferred reply of a Relay now waits for another client. Any goroutine may call it
// before Finish.
func (r *Reply) Park() {
	if !r.parked.Swap(true) {
		r.s.deferred.parked.Add(1)
		r.s.transport.wake() // the session may have paused for it
	}
}

func (r *Reply) hurry() {
	if r.parked.Load() && r.state.Load() != replyFinished {
		r.Owner.(Hurrier).Hurry()
	}
}

// settle returns how many replies at the front of the queue are parked or finished, and so are not
// in flight. They count by their size instead. The next one will wake the session.
func (d *deferred) settle() int {
	r := d.head
	if d.lastSettled != nil {
		r = d.lastSettled.next
	}
	for ; r != nil && (r.parked.Load() || !r.await()); r = r.next {
		if !r.parked.Load() {
			d.estimate = max(len(r.Buf), d.estimate-d.estimate/16)
			r.size, d.bytes = r.size+len(r.Buf), d.bytes+len(r.Buf)
		}
		d.lastSettled, d.settled = r, d.settled+1
	}
	return d.settled
}

// unsettle notes that the first reply has left the queue.
func (d *deferred) unsettle(r *Reply) {
	if r.parked.Load() {
		d.parked.Add(-1)
	}
	if d.settled > 0 {
		d.settled--
		if d.settled == 0 {
			d.lastSettled = nil
		}
	}
}

// HurryParked ends the waits of all parked replies. Only a Handler of the current command may call it.
func (s *Session) HurryParked() { s.EachParked(Hurrier.Hurry) }

// EachParked calls fn with the Owner of each reply that still waits. The same callers may use it.
func (s *Session) EachParked(fn func(owner Hurrier)) {
	if s.deferred == nil {
		return
	}
	for r := s.deferred.head; r != nil && s.deferred.parked.Load() > 0; r = r.next {
		if r.parked.Load() && r.state.Load() != replyFinished {
			fn(r.Owner.(Hurrier))
		}
	}
}

// leaving says that the session only waits for its deferred replies, and then ends.
func (s *Session) leaving() {
	s.HurryParked()
	if s.relayed {
		s.srv.o.Relay.Leaving(s)
	}
}

// Reading says how a read takes part in the rules that protect the database.
type Reading = protection.Reading

// declareReading handles a word of CLIENT CAPA.
func (s *Session) declareReading(word []byte) {
	switch {
	case isWord(word, protection.CapaPoll):
		s.reading = protection.Polls
	case isWord(word, protection.CapaNoRules):
		s.reading = protection.Exempt
	case isWord(word, protection.CapaNextAgain):
		s.nextReading = protection.Again
	case isWord(word, protection.CapaNextSeen):
		s.nextReading = protection.Rereads
	case isWord(word, protection.CapaNextLate):
		s.nextReading = protection.Late
	case isWord(word, protection.CapaNextNoRules):
		s.nextReading = protection.Exempt
	}
}

// Reading is that of the current command. Peers and the SDK share connections among many callers and
// take a slow reply for a fault, and a client that gets no replies loads nothing.
func (s *Session) Reading() Reading {
	switch {
	case s.nextReading != 0:
		return s.nextReading
	case s.reading != 0:
		return s.reading
	case s.peer, s.TriesAgain(), s.replyOff, s.skip:
		return protection.Exempt
	}
	return protection.Waits
}
