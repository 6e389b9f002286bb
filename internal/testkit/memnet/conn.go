package memnet

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// conn is one end of a pipe. Writes wait while the pair is blocked.
type conn struct {
	net.Conn
	net      *Network
	from, to string
	once     sync.Once
	done     chan struct{}
	lost     atomic.Bool // see Network.Drop

	mu       sync.Mutex
	deadline time.Time     // of writes
	moved    chan struct{} // closed when that changes; nil while no write has waited
	lastFar  chan struct{} // closed when the latest sendFar has ended
}

func (c *conn) Write(b []byte) (int, error) {
	c.net.streamBytes.Add(int64(len(b)))
	d := c.net.carrying(len(b))
	if c.net.unlucky() {
		d += retransmission
	}
	if delay, ok := c.net.delays.Load([2]string{c.from, c.to}); ok {
		d += delay.(time.Duration)
	}
	if d > 0 {
		if err := c.pause(d, nil); err != nil {
			return 0, err
		}
	}
	for gate := c.net.gate(c.from, c.to); gate != nil; gate = c.net.gate(c.from, c.to) {
		if err := c.pause(0, gate); err != nil {
			return 0, err
		}
	}
	if c.lost.Load() {
		return len(b), nil
	}
	if d, far := c.net.distances.Load(pair(c.from, c.to)); far {
		c.sendFar(b, d.(time.Duration))
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// pause waits for d, or until the gate moves, within the write deadline.
func (c *conn) pause(d time.Duration, gate <-chan struct{}) error {
	var wait <-chan time.Time
	if gate == nil {
		t := time.NewTimer(d)
		defer t.Stop()
		wait = t.C
	}
	for {
		if again, err := c.await(wait, gate); !again {
			return err
		}
	}
}

// await is pause under one deadline. As on a socket, a new one holds for a write that waits already.
func (c *conn) await(wait <-chan time.Time, gate <-chan struct{}) (again bool, _ error) {
	c.mu.Lock()
	if c.moved == nil {
		c.moved = make(chan struct{})
	}
	deadline, moved := c.deadline, c.moved
	c.mu.Unlock()
	var late <-chan time.Time
	if !deadline.IsZero() {
		t := time.NewTimer(time.Until(deadline))
		defer t.Stop()
		late = t.C
	}
	select {
	case <-wait:
		return false, nil
	case <-gate:
		return false, nil
	case <-moved:
		return true, nil
	case <-late:
		return false, os.ErrDeadlineExceeded
	case <-c.done:
		return false, errors.Join(net.ErrClosed, syscall.ECONNRESET)
	}
}

func (c *conn) SetDeadline(t time.Time) error {
	c.setWrite(t)
	return c.Conn.SetDeadline(t)
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.setWrite(t)
	return c.Conn.SetWriteDeadline(t)
}

func (c *conn) setWrite(t time.Time) {
	c.mu.Lock()
	c.deadline = t
	if c.moved != nil {
		close(c.moved)
		c.moved = nil
	}
	c.mu.Unlock()
}

func (c *conn) Close() error {
	c.shut()
	return nil
}

// shut closes this end.
func (c *conn) shut() {
	c.once.Do(func() {
		close(c.done)
		c.net.mu.Lock()
		delete(c.net.conns, c)
		c.net.mu.Unlock()
		// A closed pipe has nothing to report.
		_ = c.Conn.Close()
	})
}

// OutOfReach tells whether TCP's probes would go unanswered. The kernel of a paused node answers them.
func (c *conn) OutOfReach() bool { return !c.net.crosses(c.from, c.to) || !c.net.crosses(c.to, c.from) }

func (c *conn) RemoteAddr() net.Addr { return address(c.to) }
func (c *conn) LocalAddr() net.Addr  { return address(c.from) }
