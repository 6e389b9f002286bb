package group

import (
	"sync"
	"time"
)

// The pause of a stand-in doubles from the first of these to the second.
const (
	firstPause = time.Second
	lastPause  = 30 * time.Second
)

// standIn decides whether this node loads a key whose owner could not. That helps if the fault is the
// owner's, such as a wrong password. But if the database is down, every node would repeat every query.
// So a node stands in only while its own loads succeed, and otherwise tries now and then.
type standIn struct {
	mu    sync.Mutex
	pause time.Duration // 0 if the last load here succeeded
	next  time.Time     // of the next try
}

func (s *standIn) loaded() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pause = 0
}

func (s *standIn) failed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pause == 0 {
		s.wait(firstPause)
	}
}

func (s *standIn) may() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pause == 0 {
		return true
	}
	if time.Now().Before(s.next) {
		return false
	}

	s.wait(min(2*s.pause, lastPause))
	return true
}

func (s *standIn) wait(pause time.Duration) {
	s.pause = pause
	s.next = time.Now().Add(pause)
}
