package client_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"
)

// service is several processes before one database, whose queries have taken 40 ms so far.
type service struct {
	*world
	caches []*cache
	query  atomic.Pointer[func() error]
	keys   int // that have been read
	atOnce int // the most queries; guarded by the world's database
}

// inServices runs a test with 1, 2, 4 and 16 processes. Each sees only its own share of the database's trouble.
func inServices(t *testing.T, test func(*service)) {
	for _, processes := range []int{1, 2, 4, 16} {
		t.Run(fmt.Sprint(processes), func(t *testing.T) {
			underLoad(t, 1, func(w *world) { test(newService(w, processes)) })
		})
	}
}

func newService(w *world, processes int) *service {
	s := &service{world: w}
	s.caches = w.processes(processes, options{Loader: byNumber(func(int) error {
		s.count(1)
		defer s.count(-1)

		return (*s.query.Load())()
	})})

	s.answersAfter(40*ms, nil)
	s.offer(160, 40, time.Second)
	return s
}

func (s *service) count(queries int) {
	s.database.mu.Lock()
	defer s.database.mu.Unlock()

	s.running += queries
	s.atOnce = max(s.atOnce, s.running)
}

func (s *service) answersAfter(d time.Duration, err error) {
	s.query.Store(new(func() error {
		pass(d)
		return err
	}))
}

// offer reads new keys at a fixed rate, and counts those that are answered in time.
func (s *service) offer(n, perSecond int, deadline time.Duration) int {
	var answered atomic.Int64
	together(n, func(i int) {
		pass(time.Duration(i+1) * time.Second / time.Duration(perSecond))
		if _, err := s.caches[i%len(s.caches)].Get(s.within(deadline), fmt.Sprint(s.keys+i)); err == nil {
			answered.Add(1)
		}
	})
	s.keys += n

	return int(answered.Load())
}

func TestLockedTableGetsAllLoadsOfEveryProcess(t *testing.T) {
	inServices(t, func(s *service) {
		s.answersAfter(3*time.Second, errOrigin) // the database's own timeout
		s.offer(700, 100, 5*time.Second)

		s.answersAfter(40*ms, nil)
		pass(3 * time.Second)
		s.equal("answered once the lock is gone", s.offer(50, 20, 5*time.Second), 50)

		// Each process has its first eight loads and its probes. Others begin before any is overdue.
		s.equal(fmt.Sprint(s.atOnce, " queries at once are few"), s.atOnce <= 11*len(s.caches)+12, true)
	})
}

// The database answers 100 queries a second, and queues the rest.
func TestColdStartOfSeveralProcessesFailsNearlyAllMisses(t *testing.T) {
	inServices(t, func(s *service) {
		connections := make(chan struct{}, 4)
		s.query.Store(new(func() error {
			connections <- struct{}{}
			pass(40 * ms)
			<-connections

			return nil
		}))

		answered := s.offer(3000, 200, time.Second)
		s.equal(fmt.Sprint(answered, " of 1500 possible answers are many"), answered >= 700, true)
		pass(15 * time.Second) // for the queue
	})
}

func TestSlowerQueriesAreTakenForAHangOrAQueue(t *testing.T) {
	inServices(t, func(s *service) {
		s.answersAfter(1500*ms, nil)
		s.equal("answered by a slow database", s.offer(120, 30, 5*time.Second), 120)

		s.offer(150, 30, time.Second) // all too late, but not because they are many
		s.answersAfter(700*ms, nil)
		s.equal("answered once it is fast enough", s.offer(120, 30, time.Second), 120)
	})
}
