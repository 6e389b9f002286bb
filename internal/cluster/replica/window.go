package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
)

// Waiting for an answer after each Batch would limit a stream to one Batch for each round trip, and the
// answers would cost as much processor time as the Batches. So Batches of plain changes are posted: they
// follow each other without an answer, and stay in the window. Now and then one is asked, and its answer
// acknowledges all before it:
//
//	owner     post 7, post 8, post 9, ask 10 ........ post 11
//	receiver     store   store   store   store, answer
//
// If a connection broke meanwhile, the answer names the first Batch that is missing, and the window is repeated from there.

const (
	// askAfter is for how many ms Batches are posted before one is asked. A stream that has fallen silent waits twice as long.
	askAfter = 50
	// askAfterEach is that time for each of many receivers, up to askAfterMost. Their streams are thin,
	// and nearly every write would have an answer of its own.
	askAfterEach = 25
	askAfterMost = 1250
	// askKeys is after how many changes a stream that has caught up asks. Until then they stay in its log.
	askKeys = 256
	// windowBatches bounds the Batches of a window.
	windowBatches = 64
	// windowBytes bounds the windows of all receivers together, but each may have copyBytes.
	windowBytes = 2 << 20
)

// window has the Batches that the receiver has not acknowledged. The goroutine that sends owns it.
type window struct {
	posted []*Batch
	spare  []*Batch // for reuse
	bytes  int      // of those that are posted
	most   int      // bytes; it follows how fast the way is
	peak   int      // bytes since shrink
}

// next returns an empty Batch. It is the same one until that is posted.
func (w *window) next(now int64) *Batch {
	if len(w.spare) == 0 {
		w.spare = append(w.spare, new(Batch))
	}

	return w.spare[len(w.spare)-1].reset(now)
}

// acknowledge empties the window. The next one uses its Batches in the same order, so that only the first few grow large.
func (w *window) acknowledge() {
	for _, b := range slices.Backward(w.posted) {
		w.spare = append(w.spare, b)
	}

	w.posted = w.posted[:0]
	w.bytes = 0
	w.keep(2*w.most + copyBytes)
}

// keep frees the buffers of the spare Batches that exceed so many bytes together.
func (w *window) keep(bytes int) {
	for _, b := range slices.Backward(w.spare) {
		if b.memory() > bytes {
			*b = Batch{}
		}
		bytes -= b.memory()
	}
}

// shrink gives back the memory that was not needed since the last call.
func (w *window) shrink() {
	w.keep(max(8*w.peak, 4*keepRoom))
	w.peak = 0
}

// postFor is for how many ms Batches are posted before one is asked.
func (s *Streams) postFor() int64 {
	return int64(min(max(askAfterEach*s.receivers(), askAfter), askAfterMost))
}

// untilAsk returns how long a silent stream may put off the question whether its window has arrived.
func (t *target) untilAsk(now int64) time.Duration {
	silence := 2 * t.s.postFor()

	switch {
	case len(t.window.posted) == 0 && now < t.postedAt+silence: // a loop that posts again then need not wake the goroutine
		return time.Duration(silence) * time.Millisecond
	case len(t.window.posted) == 0:
		return nothingDue
	case t.awaited.Load() || t.handingOver.Load():
		return 0
	}

	return time.Duration(t.window.posted[0].Sent+silence-now) * time.Millisecond
}

// mayPost tells whether the Batch of a writer can do without an answer.
func (t *target) mayPost(w *writer) bool {
	win := &t.window
	switch {
	case w.needsAnswer || t.s.o.Post == nil:
		return false
	case len(win.posted) == windowBatches || win.bytes+w.b.size() >= win.most:
		return false
	case len(win.posted) > 0 && w.b.Sent-win.posted[0].Sent >= t.s.postFor():
		return false
	case w.backlog: // more changes wait, and the answer can come after them
		return true
	}

	return w.unacknowledged < askKeys && !t.awaited.Load() && !t.handingOver.Load()
}

// post sends the next Batch of the window without waiting, and reports whether it could.
func (t *target) post(b *Batch) bool {
	b.Mode = Posted
	if !t.s.o.Post(t.peer, *t.addr.Load(), b) {
		return false
	}

	win := &t.window
	win.spare = win.spare[:len(win.spare)-1]
	win.posted = append(win.posted, b)
	win.bytes += b.size()
	t.postedAt = b.Sent

	return true
}

// ask sends a Batch until it is answered.
func (t *target) ask(b *Batch) {
	b.Mode = Asked
	t.window.peak = max(t.window.peak, t.window.bytes+b.size())
	t.asking.Store(true)
	defer t.asking.Store(false)

	next := b
	for pause := resendMin; t.ctx.Err() == nil; {
		answer, err := t.call(next)
		if err == nil && next == b {
			t.answered(b, answer)
			return
		}

		gap, isGap := errors.AsType[*GapError](err)
		switch {
		case err == nil:
			next = t.window.find(next.Number+1, b)
		case isGap && next != b && gap.Want == b.Number+1: // the whole window has come late, by the old connection
			next = b
		case isGap && gap.Want != next.Number && t.window.find(gap.Want, b) != nil:
			next = t.window.find(gap.Want, b)
		case isGap:
			t.s.o.Logger.Debug("copies begin anew", "peer", t.peer.ID.String(), "batch", b.Number, "why", err)
			first := b.Number == 1
			t.restart()
			if first { // it knows a later process of this node, and nothing else will do
				await.Sleep(t.ctx, refusedWait)
			}
			return
		default:
			t.s.o.Logger.Debug("copies wait for a receiver", "peer", t.peer.ID.String(), "batch", next.Number, "why", err)
			await.Sleep(t.ctx, pause)
			pause = min(2*pause, timing.Beat)
		}
	}
}

// find returns the Batch with a number, ready to be sent again; nil if it is neither posted nor the asked one.
func (w *window) find(number uint64, asked *Batch) *Batch {
	if number == asked.Number {
		return asked
	}

	for _, b := range w.posted {
		if b.Number == number {
			b.Mode = Repeated
			return b
		}
	}

	return nil
}

// call sends a Batch once and waits for its answer.
func (t *target) call(b *Batch) (Ack, error) {
	b.Age = max(t.s.eng.Now()-b.Sent, 0)
	began := time.Now()
	ctx, cancel := context.WithTimeout(t.ctx, timing.Call)
	answer, err := t.s.o.Send(ctx, t.peer, *t.addr.Load(), b)
	cancel()

	took := time.Since(began)
	if err == nil {
		t.noteRoundTrip(took)
	}

	// A whole window has to pass within timing.Answer, also on a narrow way.
	win := &t.window
	if took > timing.Slow {
		win.most /= 2
	} else if took < timing.Slow/2 && win.bytes+b.size() >= win.most {
		win.most *= 2
	}
	win.most = max(min(win.most, windowBytes/t.s.receivers()), copyBytes)

	return answer, err
}
