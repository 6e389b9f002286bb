package respclient

import "time"

// Breaker decides for Pipelines which nodes are not worth waiting for. Its methods are called under
// the lock of a Mux, so they must not block.
type Breaker interface {
	// Overdue says that a call for a node has run into its deadline.
	Overdue(addr string)
	// Silent says that a connection has awaited replies for so long, whether or not a call is overdue.
	Silent(addr string, silence time.Duration)
	// Heard says that bytes have come from a node.
	Heard(addr string)
	// Calm reports that Check would pass every node, which spares a call the look-up of its own.
	Calm() bool
	// Check returns an *Error if new calls for a node should fail at once.
	Check(addr string) error
	// CheckOverdue also returns one if a call has run into its deadline, and the node has not answered since.
	CheckOverdue(addr string) error
}

// noBreaker lets every call wait until its deadline.
type noBreaker struct{}

func (noBreaker) Overdue(string)               {}
func (noBreaker) Silent(string, time.Duration) {}
func (noBreaker) Heard(string)                 {}
func (noBreaker) Calm() bool                   { return true }
func (noBreaker) Check(string) error           { return nil }
func (noBreaker) CheckOverdue(string) error    { return nil }

// addSilence counts time in which replies were due. It tells the Breaker once, so that the node can be
// checked while calls with distant deadlines still wait.
func (w *wire) addSilence(passed time.Duration) {
	before := w.silent
	w.silent += passed

	if before < DefaultDialTimeout && w.silent >= DefaultDialTimeout {
		w.p.o.Breaker.Silent(w.addr, before)
	}
}

// failFast ends a new call if the breaker of its node is open and no replica can be asked, and reports whether it did.
func (p *Pipeline) failFast(c *Call) bool {
	if p.closed {
		return false
	}
	w := p.wireFor(c)
	if w == nil {
		return false
	}
	if p.o.Breaker.CheckOverdue(w.addr) == nil {
		return false
	}

	if holder, _ := p.replicaFor(c); holder != nil {
		p.beginDetours()
		return false
	}

	err := p.o.Breaker.Check(w.addr)
	if c.retry != nil && c.retry.detoured { // see detour.go
		err = p.o.Breaker.CheckOverdue(w.addr)
	}
	if err == nil {
		return false
	}

	w.count.Failures++
	p.m.now = time.Since(p.m.epoch) // for the Receiver; with nothing in flight, nobody else reads the clock
	c.To.Receive(nil, err)
	return true
}
