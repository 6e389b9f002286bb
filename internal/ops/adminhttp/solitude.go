package adminhttp

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	// maxSolitude ends the wait of a sole survivor, whose discovery still lists machines that have died.
	maxSolitude = time.Minute
	// lookupWait is below the two seconds that the chart gives a probe.
	lookupWait = time.Second
)

// solitude holds back the readiness of a node that has started alone although its discovery lists others. A network
// policy may admit a new pod at its peers later than clients reach it, and it would answer them all with misses.
type solitude struct {
	othersListed func(context.Context) (bool, error) // nil: the node never waits

	mu    sync.Mutex
	began time.Time // when the node had started
}

func (s *solitude) begin(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.began = now
}

// check says why the node is not ready on its own.
func (s *solitude) check(ctx context.Context, src Source, now time.Time) error {
	s.mu.Lock()
	left := maxSolitude - now.Sub(s.began)
	s.mu.Unlock()

	if (s.othersListed == nil) || (left <= 0) || (src.Stats().Cluster.Members > 1) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()

	// The error is not quoted: it may name a registry, and this answer needs no login.
	listed, err := s.othersListed(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("the node is alone, and discovery does not say whether there are others; it waits for another %v at most", left.Round(time.Second))
	case listed:
		return fmt.Errorf("the node is alone, but discovery lists others; it waits for them for another %v at most", left.Round(time.Second))
	}

	return nil
}
