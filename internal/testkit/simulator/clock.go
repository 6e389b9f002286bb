package simulator

import (
	"context"
	"net"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// now is the process's clock. As in a real one, a step of the wall clock shows in it only at the next start.
func (p *process) now() time.Time {
	if at := p.stopped.Load(); at != 0 {
		if p.wakesAfter.Add(-1) == 0 { // only the next reading shows the freeze
			p.stopped.Store(0)
		}
		return time.Unix(0, at).Add(p.clock)
	}
	return time.Now().Add(p.clock)
}

// wallClock is now with the steps that come later.
func (m *machine) wallClock(now func() time.Time) func() time.Time {
	before := m.steps.Load()
	return func() time.Time { return now().Add(time.Duration(m.steps.Load() - before)) }
}

// wallAhead is by how much the wall clock of a process is wrong.
func (p *process) wallAhead() time.Duration { return p.clock + p.stepped }

// stepClock gives the running process the machine's clock, as NTP does. That excuses nothing, not even at its next start. w.mu is held.
func (m *machine) stepClock() {
	p := m.process
	m.steps.Add(int64(m.clock - p.wallAhead()))
	p.stepped = m.clock - p.clock
	p.latestClock = m.clock
}

// dialer opens the connections of a process. A frozen one runs no code, so it learns of no closed
// port: with its clock standing, it would believe that the port had closed when it froze.
func (w *world) dialer(p *process) func(ctx context.Context, addr string) (net.Conn, error) {
	dial := w.net.Dialer(p.host)
	return func(ctx context.Context, addr string) (net.Conn, error) {
		for p.frozen() {
			if !await.Sleep(ctx, 50*time.Millisecond) {
				return nil, ctx.Err()
			}
		}
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return laggingConn{conn, p, addr}, nil
	}
}

// clockedListener accepts connections whose deadlines are on the clock of a process. Real
// deadlines go by the monotonic clock, which a wrong wall clock does not touch.
type clockedListener struct {
	net.Listener
	p *process
}

func (l clockedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return clockedConn{conn, l.p}, nil
}

type clockedConn struct {
	net.Conn
	p *process
}

// OutOfReach hides the cut that stands for a freeze: a frozen process looks at no socket.
func (c clockedConn) OutOfReach() bool {
	conn, ok := c.Conn.(interface{ OutOfReach() bool })

	return ok && !c.p.frozen() && conn.OutOfReach()
}

func (c clockedConn) virtual(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return time.Now().Add(t.Sub(c.p.now()))
}

func (c clockedConn) SetDeadline(t time.Time) error     { return c.Conn.SetDeadline(c.virtual(t)) }
func (c clockedConn) SetReadDeadline(t time.Time) error { return c.Conn.SetReadDeadline(c.virtual(t)) }
func (c clockedConn) SetWriteDeadline(t time.Time) error {
	return c.Conn.SetWriteDeadline(c.virtual(t))
}
