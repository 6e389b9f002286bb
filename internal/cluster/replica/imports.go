package replica

import (
	"context"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// Imported entries are copied like writes, but come faster. They would overflow the queues, so the import waits for them.

const (
	// A queue has no room for imports above this length, or this age in ms: clients' writes wait behind them.
	importQueue = 4 * copyKeys
	importLag   = 50
)

// AwaitRoom waits until all queues are short. A slow receiver gets no more time than patience.
func (s *Streams) AwaitRoom(ctx context.Context, patience time.Duration) {
	end := time.Now().Add(patience)
	for {
		moved := s.moved.Changed()
		left := time.Until(end)
		if left <= 0 || !slices.ContainsFunc(s.all(), (*target).backlogged) || !await.Within(ctx, left, moved) {
			return
		}
	}
}

func (t *target) backlogged() bool {
	now := t.s.eng.Now()
	t.mu.Lock()
	defer t.mu.Unlock()

	q := &t.queue
	if q.waiting() == 0 {
		return false
	}

	return q.waiting() > importQueue || q.exceeds(full/4) || now-q.at(q.taken).at > importLag
}
