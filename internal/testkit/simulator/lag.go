package simulator

import (
	"bytes"
	"net"
	"slices"
	"time"
)

// lag delays each batch of copies that some processes send, until the act heal. All else that they send is
// on time, so that a crash or a handover overtakes the copies.
func (w *world) lag(a Act) bool {
	last := len(a.Words) - 1
	delay := w.duration(a.Words[last], 0)

	return w.delayCopies(w.processes(a.Words[:last]), "", delay)
}

// slow is lag for the batches that all others send to one holder.
func (w *world) slow(a Act) bool {
	holder := w.entry(a.Words[:1])
	if holder == nil {
		return false
	}

	others := slices.DeleteFunc(w.processes([]string{holder.machine.site.name}), func(p *process) bool { return p == holder })

	return w.delayCopies(others, holder.addr(), w.duration(a.Words[1], 0))
}

// late delays each Ask that some processes send, until the act heal.
func (w *world) late(a Act) bool {
	last := len(a.Words) - 1
	askers := w.processes(a.Words[:last])
	for _, p := range askers {
		p.late.Store(int64(w.duration(a.Words[last], 0)))
	}

	return len(askers) > 0
}

// delayCopies takes the place of any earlier delay of the senders. to is the address of a holder; "": all.
func (w *world) delayCopies(senders []*process, to string, delay time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.observe()
	for _, p := range senders {
		p.lagsTo.Store(to)
		p.lagsInAll.Store(false)
		p.lag.Store(int64(delay))
	}
	w.delayRecentChanges(senders, delay)
	w.observe()

	return len(senders) > 0 && w.replicas > 0
}

// delayRecentChanges notes a lag for the changes that may still be gathering for their batch. w.mu is held.
func (w *world) delayRecentChanges(senders []*process, delay time.Duration) {
	for _, k := range w.keys {
		for _, c := range k.changes {
			if time.Since(c.to) < copiesLag && slices.Contains(senders, c.by) {
				c.lag = max(c.lag, delay)
			}
		}
	}
}

func (p *process) lags() bool { return p.lag.Load() > 0 }

// laggingConn is a connection that a process has opened.
type laggingConn struct {
	net.Conn
	p  *process
	to string
}

func (c laggingConn) Write(b []byte) (int, error) {
	only := c.p.lagsTo.Load()
	if only == "" || only == c.to {
		command := "RC.COPIES"
		if c.p.lagsInAll.Load() {
			command = "" // every write has that
		}
		c.hold(b, command, c.p.lag.Load())
	}
	c.hold(b, "RC.RELEASE", c.p.late.Load())

	return c.Conn.Write(b)
}

// hold waits if b has a command.
func (c laggingConn) hold(b []byte, command string, delay int64) {
	if delay > 0 && bytes.Contains(b, []byte(command)) {
		select {
		case <-time.After(time.Duration(delay)):
		case <-c.p.killed:
		}
	}
}
