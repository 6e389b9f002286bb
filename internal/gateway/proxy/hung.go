package proxy

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

// A command for a hung node may still succeed: the pause can end, or the node be replaced, before its
// timeout. So it is kept back, unsent, and fails early only once it holds something else up.

// hungPoll is how often a command on the client's goroutine looks at the breaker.
const hungPoll = 2 * time.Millisecond

// HoldsUp implements respclient.Patient. The loop is locked.
func (r *request) HoldsUp() bool {
	c := r.c
	if c.p.o.FailHungAtOnce || c.s == nil { // the proxy's own work is repeated anyway
		return true
	}

	serial := r.serial
	if r.inner {
		serial = c.working.Load()
	}

	// A session at its limit is not read, so nobody knows what waits in its socket.
	return c.lastBehind > serial || c.s.AtInFlightLimit()
}

// HoldsUp implements respclient.Patient. Where a failure is a miss, the values of other nodes are an answer
// already. Any other command fails as a whole.
func (p *part) HoldsUp() bool {
	s := p.of
	hasAnswer := s.r.cmd.ID == command.MGet && s.r.c.p.miss.Load() && s.left < len(s.parts)

	return hasAnswer || s.r.HoldsUp()
}

// HoldsUp implements respclient.Patient.
func (s *slotBatch) HoldsUp() bool { return s.of.r.HoldsUp() }

// HoldsUp implements respclient.Patient.
func (w *wait) HoldsUp() bool { return w.r.HoldsUp() }

type requestKey struct{}

// onBehalfOf returns a context in which breakers.await may wait, for as long as r holds nothing up.
func onBehalfOf(ctx context.Context, r *request) context.Context {
	return context.WithValue(ctx, requestKey{}, r)
}

// await is Check for commands that use no shared connection. It returns nil once the breaker is closed.
func (b *breakers) await(ctx context.Context, addr string) error {
	r, forClient := ctx.Value(requestKey{}).(*request)

	for {
		err := b.Check(addr)
		if err == nil || !forClient {
			return err
		}

		r.c.loop.Lock()
		holdsUp := r.HoldsUp()
		r.c.loop.Unlock()
		if holdsUp || !await.Sleep(ctx, hungPoll) {
			return err
		}
	}
}
