package respclient

import (
	"errors"
	"slices"
	"time"
)

// A machine that loses power sends neither a redirect nor a reset. Calls with a long deadline would wait
// for it even after the cluster has replaced it. So a Pipeline keeps its table fresh during a silence.

// longSilence is after how long a node that owes a reply or a connection may have been replaced.
const longSilence = time.Second

// ReplacedAfter is after how long such a node is given up if the table no longer has it. One that has only handed its
// slots over, and is slow, gets that long to say what has become of its last calls.
const ReplacedAfter = 3 * time.Second

// ErrReplaced ends the calls that still wait for such a node.
var ErrReplaced = errors.New("no answer, and the cluster has replaced the node")

// holdWritesAfter is the silence from which on a connection gets no further writes. A write that was sent to a dead
// machine may have run, so it can only fail. One that was held back goes to the next owner. If the node is merely slow, the
// write would have waited behind the unanswered calls anyway.
const holdWritesAfter = 50 * time.Millisecond

// holdsBack reports whether a call should wait until the node answers or is replaced. A connection aside
// is silent by design, while its node looks for a script.
func (w *wire) holdsBack(c *Call) bool {
	return (w.silent >= holdWritesAfter) && !c.Read && (w.p.o.Router != nil) && !w.p.isAside
}

// dialIsSlow reports whether a dial has gone unanswered for a longSilence.
func (w *wire) dialIsSlow() bool { return w.dialing && w.p.m.now-w.dialedAt >= longSilence }

// followFailover repeats the reads of a silent node at the new owners of their slots. A write stays,
// since it may have run, and so do the reads of its slot, which must keep their order with it. They all
// end with the connection, once the node has left the table.
func (w *wire) followFailover() {
	router := w.p.o.Router
	if router == nil || w.silent < longSilence {
		return
	}
	router.refreshSoon("", false)

	table := router.Table()
	moved := w.withdraw(func(c *Call) bool { return table.Addr(c.Slot) != w.addr && c.repeatable() })
	for _, c := range moved {
		c.setback().repeated = true
	}

	if (w.silent >= ReplacedAfter) && !slices.Contains(table.Members(), w.addr) {
		w.fail(ErrReplaced)
	}
}

// withdraw holds the waiting calls of those slots in which all may leave, and returns them.
func (w *wire) withdraw(mayLeave func(*Call) bool) (held []*Call) {
	stays := map[uint16]bool{}
	for _, entry := range w.pending[w.head:] {
		if c := entry.call; c != nil && !stays[c.Slot] && !mayLeave(c) {
			stays[c.Slot] = true
		}
	}

	return w.withdrawEach(func(c *Call) bool { return !stays[c.Slot] })
}

// withdrawEach holds the waiting calls that may leave, whatever else waits in their slots, and returns them.
func (w *wire) withdrawEach(mayLeave func(*Call) bool) (held []*Call) {
	waiting := w.pending[w.head:]
	for i, entry := range waiting {
		c := entry.call
		if c == nil || !mayLeave(c) {
			continue
		}

		w.p.track()
		waiting[i].call = nil // a late reply is dropped
		w.p.landed(c)
		w.p.hold(c)
		held = append(held, c)
	}

	return held
}

// repeatable reports whether a call may be sent again although it may have run.
func (c *Call) repeatable() bool { return c.Read && (c.retry == nil || !c.retry.repeated) }

// Shorten brings the deadlines of a sender's calls forward.
func (p *Pipeline) Shorten(sender uint64, by time.Duration) {
	shorten := func(c *Call) {
		if c.Sender == sender {
			c.Deadline -= by
		}
	}

	for _, c := range p.held {
		shorten(c)
	}
	for _, c := range p.inFlight {
		shorten(c)
	}
}
