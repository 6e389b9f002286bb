package scriptshare

import (
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// quickLookup is about what it takes a proxy to repeat a command. To wait so long costs less than that.
const quickLookup = time.Millisecond

// Lookup is a Fetch in the background.
type Lookup struct{ ended atomic.Pointer[time.Time] }

// Begin starts a Lookup. It waits a moment for its end if the last one has taken no longer.
func (s *Service) Begin(digests []string) *Lookup {
	l := new(Lookup)
	done := make(chan struct{})
	began := time.Now()

	s.o.Go(func() { // ends within a few answerWait
		s.Fetch(digests)

		now := time.Now()
		s.slow.Store(now.Sub(began) > quickLookup)
		l.ended.Store(&now)
		close(done)
	})

	if !s.slow.Load() {
		await.Within(s.ctx, quickLookup, done)
		s.slow.Store(!l.IsOver())
	}

	return l
}

// IsOver tells whether the node has those of the scripts that any member had.
func (l *Lookup) IsOver() bool { return l.ended.Load() != nil }

// Age is the time since its end; 0 while it goes on.
func (l *Lookup) Age() time.Duration {
	if ended := l.ended.Load(); ended != nil {
		return time.Since(*ended)
	}

	return 0
}
