package scriptshare

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// healthyLookup is how long members may take to answer that are neither slow nor far away.
const healthyLookup = 20 * time.Millisecond

// Fetch makes the node keep those of some scripts that any member has. It waits for the network.
func (s *Service) Fetch(digests []string) {
	if len(digests) == 0 {
		return
	}

	began := time.Now()
	sorted := slices.Compact(slices.Sorted(slices.Values(digests)))

	for lacking := range slices.Chunk(sorted, messageScripts) {
		// An answer may have had no room for all, or a flush may have crossed it.
		for more := true; more && len(lacking) > 0; {
			lacking, more = s.fetchOnce(lacking)
		}
	}

	s.slow.Store(time.Since(began) > healthyLookup)
}

// Waits is how long the lookups of one connection have held it up, one after the other. The zero value has had none.
type Waits struct {
	sum   time.Duration
	ended time.Time // of the last
}

// FetchQuickly is Fetch for a connection that many clients share. It gives up, and returns false, when they have waited
// for healthyLookup, also over several lookups in a row. While lookups are slow it does so at once.
func (s *Service) FetchQuickly(digests []string, w *Waits) bool {
	began := time.Now()
	if began.Sub(w.ended) > healthyLookup {
		w.sum = 0
	}
	if s.slow.Load() || w.sum >= healthyLookup {
		return false
	}

	done := make(chan struct{})
	s.o.Go(func() { // ends within a few answerWait
		defer close(done)
		s.Fetch(digests)
	})
	await.Within(s.ctx, healthyLookup-w.sum, done)

	w.ended = time.Now()
	w.sum += w.ended.Sub(began)

	select {
	case <-done:
		return true
	default:
		s.slow.Store(true) // until that lookup has ended
		return false
	}
}
