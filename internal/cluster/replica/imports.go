package replica

import (
	"context"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// Imported entries are copied like writes, but come faster. They would overflow the logs, so the import waits for them.

const (
	// A log has no room for imports above this length, or this age in ms: clients' writes wait behind them.
	importBacklog = 4 * copyKeys
	importLag     = 50
)

// AwaitRoom waits until all logs are short. A slow receiver gets no more time than patience.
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
	waiting, oldest := t.follower.Backlog()
	if waiting == 0 {
		return false
	}

	return (waiting > importBacklog) || (t.follower.Weight() > keylog.MaxWaiting/4) || (t.s.eng.Now()-t.s.millisOf(oldest) > importLag)
}
