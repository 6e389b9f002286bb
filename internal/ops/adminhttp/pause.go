package adminhttp

import (
	"fmt"
	"sync"
	"time"
)

const maxPause = time.Hour

// rolloutPause holds a refilled node's readiness back, so that clients forget the address of its
// predecessor before the next node stops. Kubernetes's minReadySeconds cannot do that: evictions
// ignore it, and so do many versions under the pod management Parallel.
type rolloutPause struct {
	mu       sync.Mutex
	refilled time.Time // when a probe first found that
	waived   bool
}

// parsePause reads the parameter pause of /readyz.
func parsePause(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}

	pause, err := time.ParseDuration(text)
	if err != nil || pause < 0 || pause > maxPause {
		return 0, fmt.Errorf("pause is %.32q; give a duration of up to 1h with its unit, such as 60s", text)
	}

	return pause, nil
}

// check says why a node that is refilled is not ready yet.
func (p *rolloutPause) check(src Source, pause time.Duration, now time.Time) error {
	node := src.Stats()

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refilled.IsZero() {
		p.refilled = now
	}
	// In a new cluster, or in one whose other nodes have gone, nobody else may be ready for clients.
	if node.Handoff.TransferredKeys == 0 || node.Cluster.Owners < 2 {
		p.waived = true
	}

	left := pause - now.Sub(p.refilled)
	if p.waived || left <= 0 {
		return nil
	}

	return fmt.Errorf("serving, but the rollout pauses for another %v so that clients can follow", left.Round(time.Second))
}
