package adminhttp

import (
	"fmt"
	"net/url"
	"sync"
	"time"
)

const (
	maxPause = time.Hour
	// replacementTime is about what a small node takes to drain, start again and refill.
	replacementTime = 6 * time.Second
)

// rolloutPause holds a refilled node's readiness back, so that clients forget the address of its
// predecessor before the next node stops. Kubernetes's minReadySeconds cannot do that: evictions
// ignore it, and so do many versions under the pod management Parallel.
type rolloutPause struct {
	mu       sync.Mutex
	refilled time.Time // when a probe first found that
	waived   bool
	members  int // the most that a probe has found, so that a node stays ready while the next is away
}

// Member is a Source that can compare itself with the other members.
type Member interface {
	HasRunLongest() bool
}

// pace is the parameters pause and rollout of /readyz.
type pace struct {
	pause   time.Duration
	rollout time.Duration // that the replacement of all nodes should fit into; 0: any
}

func parsePace(query url.Values) (pace, error) {
	pause, err := parseSpan(query, "pause")
	if err != nil {
		return pace{}, err
	}

	rollout, err := parseSpan(query, "rollout")
	return pace{pause, rollout}, err
}

func parseSpan(query url.Values, name string) (time.Duration, error) {
	text := query.Get(name)
	if text == "" {
		return 0, nil
	}

	span, err := time.ParseDuration(text)
	if err != nil || span < 0 || span > maxPause {
		return 0, fmt.Errorf("%s is %.32q; give a duration of up to 1h with its unit, such as 60s", name, text)
	}

	return span, nil
}

// pauseAmong returns the pause of one of so many nodes. The chart cannot divide: a probe that changed
// with the number of pods would restart them all whenever the cluster is scaled.
func (p pace) pauseAmong(nodes int) time.Duration {
	if p.rollout == 0 {
		return p.pause
	}

	share := p.rollout / time.Duration(max(nodes, 1))
	return min(p.pause, share-replacementTime)
}

// check says why a node that is refilled is not ready yet.
func (p *rolloutPause) check(src Source, wanted pace, now time.Time) error {
	node := src.Stats()

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refilled.IsZero() {
		p.refilled = now
	}
	// In a new cluster, or in one whose other nodes have gone, nobody else may be ready for clients.
	gotKeys := (node.Handoff.TransferredKeys > 0) || (node.Server.Unsharded && (node.Replication.Stored > 0))
	if !gotKeys || node.Cluster.Members < 2 {
		p.waived = true
	}
	// Nor after a stop of all. The node that a rollout has just replaced is never the one that has run longest.
	if member, tells := src.(Member); tells && member.HasRunLongest() {
		p.waived = true
	}

	p.members = max(p.members, node.Cluster.Members)
	left := wanted.pauseAmong(p.members) - now.Sub(p.refilled)
	if p.waived || left <= 0 {
		return nil
	}

	return fmt.Errorf("serving, but the rollout pauses for another %v so that clients can follow", left.Round(time.Second))
}
