package client

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// breakerTrips failures in a row open a breaker. Calls that overlap count as one, or
	// a single pause of this process would send its traffic to the origin.
	breakerTrips = 3
	// breakerPause passes between a failure and the one probe that an open breaker admits.
	breakerPause = 100 * time.Millisecond
)

var errBreakerOpen = fmt.Errorf("%w: the node keeps failing and its circuit breaker is open", ErrUnavailable)

// breakers has a circuit breaker for each node whose last call failed.
type breakers struct {
	count   atomic.Int32                 // len(failing), so that a healthy cluster needs no lock
	changed func(node string, err error) // a breaker opened, or with nil closed

	mu      sync.Mutex
	failing map[string]*breaker
}

type breaker struct {
	failures int
	failedAt time.Time // of the last one that counted
	probeAt  time.Time
	probing  bool
}

// permit lets one call through to a node.
type permit struct {
	node     string
	failures int      // when it was given; 0 if the call overlaps the last of them
	probe    *breaker // that it probes, if any
}

// verdict is what a call says about its node.
type verdict uint8

const (
	inconclusive verdict = iota
	alive
	unreachable
)

// admit tells whether a call may go to node. If so, report must follow. began is set if the call
// may have waited already, as for the shared request of a hot key.
func (s *breakers) admit(node string, began time.Time) (permit, bool) {
	p := permit{node: node}
	if s.count.Load() == 0 {
		return p, true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.failing[node]
	if b == nil {
		return p, true
	}
	if b.failures >= breakerTrips {
		if b.probing || time.Now().Before(b.probeAt) {
			return p, false
		}
		b.probing, p.probe = true, b
	}
	if began.IsZero() || !began.Before(b.failedAt) {
		p.failures = b.failures
	}
	return p, true
}

func (s *breakers) report(p permit, v verdict, err error) {
	if v != unreachable && s.count.Load() == 0 {
		return
	}
	s.mu.Lock()
	if p.probe != nil {
		p.probe.probing, p.probe.probeAt = false, time.Now().Add(breakerPause)
	}
	b, changed := s.failing[p.node], false
	switch {
	case v == alive && b != nil:
		delete(s.failing, p.node)
		changed, err = b.failures >= breakerTrips, nil
	case v == unreachable && b == nil:
		s.failing[p.node] = &breaker{failures: 1, failedAt: time.Now()}
	case v == unreachable && b.failures == p.failures:
		b.failures++
		b.failedAt = time.Now()
		b.probeAt = time.Now().Add(breakerPause)
		changed = b.failures == breakerTrips
	}
	s.count.Store(int32(len(s.failing)))
	s.mu.Unlock()
	if changed {
		s.changed(p.node, err)
	}
}

func (s *breakers) isOpen(node string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.failing[node]
	return b != nil && b.failures >= breakerTrips
}

// nodes lists those with at least so many failures, sorted.
func (s *breakers) nodes(failures int) (list []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for node, b := range s.failing {
		if b.failures >= failures {
			list = append(list, node)
		}
	}
	slices.Sort(list)
	return list
}

// keepOnly drops the breakers of nodes that have left the cluster.
func (s *breakers) keepOnly(members []string) {
	for _, node := range s.nodes(1) {
		if !slices.Contains(members, node) {
			s.report(permit{node: node}, alive, nil)
		}
	}
}

// reserve gives a node a breaker that no call may probe. It returns nil if the node has one already.
func (s *breakers) reserve(node string) *breaker {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failing[node] != nil {
		return nil
	}

	s.failing[node] = &breaker{probing: true}
	s.count.Store(int32(len(s.failing)))

	return s.failing[node]
}

// trip opens a reserved breaker. It reports false if the node has answered or left meanwhile.
func (s *breakers) trip(node string, b *breaker, err error) bool {
	s.mu.Lock()
	current := s.failing[node] == b
	opens := current && b.failures < breakerTrips
	b.failures = breakerTrips
	s.mu.Unlock()

	if opens {
		s.changed(node, err)
	}
	return current
}
