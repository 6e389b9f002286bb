package server

import (
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// handshakeBytes is about what an open handshake holds, with the stack of its goroutine.
	handshakeBytes = 40 << 10
	// handshakeWindow is how many handshakes are open at a time. One that is older than lateAfter
	// does not count, so that slow clients cannot keep the others out.
	handshakeWindow = 64
	lateAfter       = 250 * time.Millisecond
	// turnQueue is how many handshakes may wait for each processor before no more are opened.
	turnQueue = 16
)

// handshakeGate bounds the processors and the memory that the TLS handshakes of all loops take.
type handshakeGate struct {
	most  int           // open handshakes, late ones included
	turns chan struct{} // has an element for each handshake that computes
	busy  atomic.Int32  // handshakes that compute, or wait to

	mu   sync.Mutex
	open []*handshake // the oldest first
}

// handshake is the socket of an open handshake. Its goroutine has a turn at all times but during I/O.
type handshake struct {
	gate  *handshakeGate
	file  *os.File
	began time.Time
}

// newHandshakeGate gives handshakes half of the processors, and half as much memory as the buffers.
func newHandshakeGate(bufferLimit int64) *handshakeGate {
	return &handshakeGate{
		most:  int(max(bufferLimit/2/handshakeBytes, handshakeWindow)),
		turns: make(chan struct{}, max(runtime.GOMAXPROCS(0)/2, 1)),
	}
}

// admits reports whether another handshake may be opened now. When memory is what forbids it,
// those that have stalled are aborted.
func (g *handshakeGate) admits(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()

	if len(g.open) >= g.most {
		for _, h := range g.open[:handshakeWindow] {
			if now.Sub(h.began) >= stalledAfter {
				h.abort()
			}
		}
		return false
	}

	if int(g.busy.Load()) >= turnQueue*cap(g.turns) {
		return false
	}
	first := len(g.open) - handshakeWindow
	return first < 0 || now.Sub(g.open[first].began) >= lateAfter
}

// add opens a handshake. Its goroutine must begin with awaitTurn and end with close.
func (g *handshakeGate) add(file *os.File, now time.Time) *handshake {
	g.mu.Lock()
	defer g.mu.Unlock()

	h := &handshake{gate: g, file: file, began: now}
	g.open = append(g.open, h)
	g.busy.Add(1)
	return h
}

func (h *handshake) close() {
	h.pause()
	h.file.Close()

	g := h.gate
	g.mu.Lock()
	defer g.mu.Unlock()

	at := slices.Index(g.open, h)
	g.open = slices.Delete(g.open, at, at+1)
}

// abort makes the handshake fail, unless it is over. Any goroutine may call it.
func (h *handshake) abort() { _ = h.file.SetDeadline(time.Unix(1, 0)) }

func (h *handshake) awaitTurn() { h.gate.turns <- struct{}{} }

func (h *handshake) pause() {
	<-h.gate.turns
	h.gate.busy.Add(-1)
}

func (h *handshake) resume() {
	h.gate.busy.Add(1)
	h.awaitTurn()
}

func (h *handshake) Read(b []byte) (int, error) {
	h.pause()
	defer h.resume()
	return h.file.Read(b)
}

func (h *handshake) Write(b []byte) (int, error) {
	h.pause()
	defer h.resume()
	return h.file.Write(b)
}
