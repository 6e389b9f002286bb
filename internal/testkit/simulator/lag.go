package simulator

import (
	"bytes"
	"net"
	"time"
)

// lag delays each batch of copies that some processes send, until the act heal. All else that they send is
// on time, so that a crash or a handover overtakes the copies.
func (w *world) lag(a Act) bool {
	last := len(a.Words) - 1
	delay := w.duration(a.Words[last], 0)
	senders := w.processes(a.Words[:last])

	w.mu.Lock()
	defer w.mu.Unlock()
	w.observe()
	for _, p := range senders {
		p.lag.Store(int64(delay))
	}
	w.observe()

	return len(senders) > 0 && w.replicas > 0
}

func (p *process) lags() bool { return p.lag.Load() > 0 }

// laggingConn is a connection that a process has opened.
type laggingConn struct {
	net.Conn
	p *process
}

func (c laggingConn) Write(b []byte) (int, error) {
	if delay := c.p.lag.Load(); delay > 0 && bytes.Contains(b, []byte("RC.COPY")) {
		select {
		case <-time.After(time.Duration(delay)):
		case <-c.p.killed:
		}
	}
	return c.Conn.Write(b)
}
