package replica

import (
	"context"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// Imported entries are copied like writes, but come faster, and many to one shard. They would overflow its
// feed and then the queues, and each overflow costs slots their copies. So the import empties the feeds
// itself, and waits for the queues.

const (
	// A queue has no room for imports above this length, or this age in ms: clients' writes wait behind them.
	importQueue = 4 * copyKeys
	importLag   = 50
	// burstPart is the part of a feed, as a divisor, that one import may fill.
	burstPart = 8
	// burstKeyBytes is the length of a key that a feed allows for.
	burstKeyBytes = 256
)

// Burst is how many keys and bytes may be imported between two calls of Collect.
func (s *Streams) Burst() (keys, bytes int) {
	keys = max(int(s.feedSize.Load()), minShardFeed) / burstPart

	return keys, keys * burstKeyBytes
}

// Collect moves the changes into the queues at once. It reads all shards, since an import evicts in any.
func (s *Streams) Collect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.feeds) == 0 {
		return
	}

	s.reading.Lock()
	defer s.reading.Unlock()

	for shard, f := range s.feeds {
		if f.Fresh() {
			s.collected = s.readFeed(shard, f, s.collected)
		}
	}
}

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

	if len(t.queue) == 0 {
		return false
	}

	return len(t.queue) > importQueue || t.bytes > queueBytes/4 || now-t.queue[0].at > importLag
}

// fillRate is how many keys a second the receiver may be sent of what is there.
func (t *target) fillRate() float64 {
	o := &t.s.o
	if o.AfterMove == nil || !t.fill.on {
		return float64(o.Rate)
	}

	return float64(max(o.Rate, o.AfterMove()/max(t.s.plan.Load().receivers, 1)))
}
