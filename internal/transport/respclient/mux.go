package respclient

import (
	"context"
	"io"
	"maps"
	"net"
	"sync"
	"time"
)

const (
	// While calls are outstanding, a Mux looks at their deadlines every muxTick, and at held
	// calls every heldTick, plus heldCost for each.
	muxTick  = 10 * time.Millisecond
	heldTick = time.Millisecond
	heldCost = 500 * time.Nanosecond
	// standstill is how late a tick must be for the process itself to be to blame.
	standstill = 100 * time.Millisecond
	// forgetAfter is how long an address without a connection is remembered.
	forgetAfter = 10 * time.Minute
)

// Adopter moves a connection to an event loop, or returns nil; see server.Server.Adopt.
type Adopter func(conn net.Conn, ready func()) io.ReadWriteCloser

// Mux is the callback form of connections, for an event loop: requests are appended to a connection's buffer,
// Flush writes them, and whoever reads a reply calls its Receiver. No goroutine is woken and nothing
// is allocated on the way. Connections that cannot be adopted get a reader and a writer goroutine.
//
// The lock guards the Mux, its Pipelines and their Calls, and is held while a Receiver runs. The
// caller holds it for every method but Close. Nothing blocks under it.
type Mux struct {
	sync.Mutex
	adopt Adopter
	epoch time.Time
	ctx   context.Context // ends with Close
	stop  context.CancelFunc
	wg    sync.WaitGroup

	pipelines map[*Pipeline]struct{}
	nodes     map[string]*nodeCounters
	dirty     []*wire // have bytes to write
	recheck   bool    // held calls may be able to go
	now       time.Duration
	timer     *time.Timer
	period    time.Duration // that the timer was set for; 0: it is not running
	due       time.Duration
	excused   bool // the last tick was late and judged nobody
}

// NodeStats counts what a Mux has sent to one address.
type NodeStats struct {
	Replies, Failures, Redirects uint64
	Time                         time.Duration // between writing requests and reading replies
}

type nodeCounters struct {
	NodeStats
	wires int
}

// NewMux makes a Mux. Its times count from epoch.
func NewMux(adopt Adopter, epoch time.Time) *Mux {
	m := &Mux{adopt: adopt, epoch: epoch, pipelines: map[*Pipeline]struct{}{}, nodes: map[string]*nodeCounters{}}
	m.ctx, m.stop = context.WithCancel(context.Background())
	m.timer = time.AfterFunc(time.Hour, m.tick)
	m.timer.Stop()
	return m
}

// Now is when the Mux last read the clock: for a Receiver, when its reply was read.
func (m *Mux) Now() time.Duration { return m.now }

// Flush writes what has been submitted, as far as the sockets take it.
func (m *Mux) Flush() {
	for m.recheck || len(m.dirty) > 0 {
		m.now = time.Since(m.epoch)
		if m.recheck {
			m.recheck = false
			for p := range m.pipelines {
				p.release()
			}
		}
		for i := 0; i < len(m.dirty); i++ {
			m.dirty[i].flush()
		}
		m.dirty = m.dirty[:0]
	}
}

// arm makes sure that a tick follows within d.
func (m *Mux) arm(d time.Duration) {
	if m.period == 0 || m.period == muxTick && d < muxTick {
		m.period, m.due = d, time.Since(m.epoch)+d
		m.timer.Reset(d)
	}
}

// tick ends the calls that are overdue, and tries the held ones again. Silence is counted in
// ticks, so that no node is blamed for a time in which this process did not run.
func (m *Mux) tick() {
	m.Lock()
	defer m.Unlock()
	m.now = time.Since(m.epoch)
	m.excused = m.now > m.due+standstill && !m.excused // unread replies go first
	sent, held := 0, 0
	for p := range m.pipelines {
		for _, w := range p.wires {
			if !m.excused {
				w.expire(m.period)
			}
		}
	}
	m.recheck = true
	m.Flush()
	for p := range m.pipelines {
		p.settle()
		held += len(p.held)
		for _, w := range p.wires {
			sent += len(w.pending) - w.head
		}
	}
	m.period = 0
	switch {
	case held > 0:
		m.arm(heldTick + time.Duration(held)*heldCost)
	case sent > 0:
		m.arm(muxTick)
	}
}

// Trim gives back the buffers of connections that were idle since the last call.
func (m *Mux) Trim() {
	m.now = time.Since(m.epoch)
	for p := range m.pipelines {
		p.spare = nil
		p.asides.trim()
		for addr, w := range p.wires {
			w.trim()
			if w.conn == nil && !w.dialing && m.now > w.notBefore+forgetAfter {
				w.count.wires--
				delete(p.wires, addr)
			}
		}
	}
	maps.DeleteFunc(m.nodes, func(_ string, n *nodeCounters) bool { return n.wires == 0 })
}

// AddStats adds the counters to those in sum.
func (m *Mux) AddStats(sum map[string]NodeStats) {
	for addr, n := range m.nodes {
		s := sum[addr]
		sum[addr] = NodeStats{s.Replies + n.Replies, s.Failures + n.Failures, s.Redirects + n.Redirects, s.Time + n.Time}
	}
}

// Close closes all Pipelines and waits for their goroutines.
func (m *Mux) Close() {
	m.stop()
	m.Lock()
	for p := range m.pipelines {
		p.Close()
	}
	m.timer.Stop()
	m.Unlock()
	m.wg.Wait()
}
