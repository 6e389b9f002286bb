package respclient

import "time"

// Breaker decides for Pipelines which nodes are not worth waiting for. Its methods are called under
// the lock of a Mux, so they must not block.
type Breaker interface {
	// Overdue says that a call for a node has run into its deadline.
	Overdue(addr string)
	// Heard says that bytes have come from a node.
	Heard(addr string)
	// Calm reports that Check would pass every node, which spares a call the look-up of its own.
	Calm() bool
	// Check returns an *Error if new calls for a node should not be sent.
	Check(addr string) error
}

// noBreaker lets every call wait until its deadline.
type noBreaker struct{}

func (noBreaker) Overdue(string)     {}
func (noBreaker) Heard(string)       {}
func (noBreaker) Calm() bool         { return true }
func (noBreaker) Check(string) error { return nil }

// Patient is a Receiver whose call need not fail at once when the breaker of its node is open.
type Patient interface {
	// HoldsUp reports whether anything else waits for the call. It runs under the lock of the Mux.
	HoldsUp() bool
}

// stopAtBreaker holds or ends a call if the breaker of its node is open, and reports whether it did.
// A held call is not sent, so one that fails here has certainly not been executed.
func (p *Pipeline) stopAtBreaker(c *Call) bool {
	c.stopped = false
	if p.closed {
		return false
	}
	w := p.wireFor(c)
	if w == nil {
		return false
	}
	err := p.o.Breaker.Check(w.addr)
	if err == nil {
		return false
	}

	p.m.now = time.Since(p.m.epoch) // with nothing in flight, nobody else reads the clock
	if to, patient := c.To.(Patient); patient && p.m.now < c.Deadline && !to.HoldsUp() {
		c.stopped = true
		p.track()
		p.hold(c)
		return true
	}

	w.count.Failures++
	c.To.Receive(nil, err)
	return true
}
