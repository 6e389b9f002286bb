package server

import (
	"sync/atomic"
	"time"
)

const (
	// maxIdleWorkers bounds the goroutines that a loop keeps.
	maxIdleWorkers = 64
	// shortTurn is the longest turn after which a worker is kept: a longer one may
	// have grown its stack by megabytes.
	shortTurn = time.Millisecond
)

// workers drive the sessions that are away from a loop. They are reused because
// growing the stack of a new goroutine costs more than a short script.
type workers struct {
	next chan *loopConn // unbuffered; closed when the loop ends
	idle atomic.Int32
}

// run starts a turn of c and never waits for a worker.
func (w *workers) run(c *loopConn) {
	select {
	case w.next <- c:
	default:
		c.srv.work.Go(func() { w.serve(c) }) // ends with the loop at the latest
	}
}

func (w *workers) serve(c *loopConn) {
	for c != nil {
		c.used, c.verdict = c.s.turn(c.in[c.taken:c.filled])
		short := c.srv.now().Sub(c.s.now) <= shortTurn
		c.l.post(c, returned)
		if c = nil; w.idle.Add(1) <= maxIdleWorkers && short {
			c = <-w.next
		}
		w.idle.Add(-1)
	}
}
