package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

const (
	zipfTheta = 0.9
	paceEvery = time.Millisecond

	// Of a hundred requests. The rest read a row.
	loginShare  = 1
	visitShare  = 9
	updateShare = 10
)

// tally is what the application has seen in one event. Its methods are safe for concurrent use.
type tally struct {
	timeout time.Duration

	mu      sync.Mutex
	calls   int
	errors  map[string]int // by their text
	late    int            // calls without an error that took longer than the timeout
	longest time.Duration
	missed  map[string]bool // keys that a read did not find
	logins  []string        // keys of new sessions whose write was confirmed
}

func newTally(timeout time.Duration) *tally {
	return &tally{timeout: timeout, errors: map[string]int{}, missed: map[string]bool{}}
}

// count notes a call that has just ended. A deadline interrupts no read of go-redis, so a call can succeed after its timeout.
func (t *tally) count(took time.Duration, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.calls++
	t.longest = max(t.longest, took)

	switch {
	case (err != nil) && !errors.Is(err, redis.Nil):
		t.errors[err.Error()]++
	case took > t.timeout:
		t.late++
	}
}

func (t *tally) miss(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.missed[key] = true
}

func (t *tally) login(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.logins = append(t.logins, key)
}

// kept counts the keys that are there at the end, and not because the application has stored them again.
func (t *tally) kept(atEnd []string) (count int) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for _, key := range atEnd {
		if !t.missed[key] {
			count++
		}
	}

	return count
}

// application caches rows and keeps sessions. Its requests come at a fixed rate, whether or not earlier ones have ended.
type application struct {
	client  *redis.Client
	content *content
	rate    int
	users   int // who are logged in when an event begins

	// These belong to the goroutine that paces the requests.
	popular  *workload.Zipf
	rows     uint64
	draw     *rand.Rand
	nextUser int
}

func newApplication(client *redis.Client, c *content, o *options) (*application, error) {
	popular, err := workload.NewZipf(1, c.rows, zipfTheta)

	return &application{
		client:   client,
		content:  c,
		rate:     o.rate,
		users:    o.sessions,
		popular:  popular,
		rows:     uint64(c.rows),
		draw:     rand.New(rand.NewPCG(1, 1)),
		nextUser: o.sessions,
	}, err
}

// start sends requests until stop is called, which waits for their answers.
func (a *application) start(ctx context.Context, t *tally) (stop func()) {
	var requests sync.WaitGroup
	began := time.Now()
	sent := 0

	stopPacing := proc.Watch(ctx, paceEvery, func() {
		for due := int(time.Since(began).Seconds() * float64(a.rate)); sent < due; sent++ {
			requests.Go(a.nextRequest(ctx, t)) // ends with the client's timeouts
		}
	})

	return func() {
		stopPacing()
		requests.Wait()
	}
}

func (a *application) nextRequest(ctx context.Context, t *tally) func() {
	row := rowKey(int(workload.Mix(a.popular.Next()) % a.rows))

	switch kind := a.draw.IntN(100); {
	case kind < loginShare:
		key := sessionKey(a.nextUser)
		a.nextUser++

		return func() {
			if a.call(ctx, t, "SET", key, a.content.session, "EX", int(sessionTTL.Seconds())) == nil {
				t.login(key)
			}
		}
	case kind < loginShare+visitShare:
		key := sessionKey(a.draw.IntN(a.users))
		return func() { a.visit(ctx, t, key) }
	case kind < loginShare+visitShare+updateShare:
		// XX, since a write must not bring a lost row back unnoticed.
		return func() { _ = a.call(ctx, t, "SET", row, a.content.value, "XX") }
	default:
		return func() { a.read(ctx, t, row) }
	}
}

func (a *application) read(ctx context.Context, t *tally, key string) {
	if errors.Is(a.call(ctx, t, "GET", key), redis.Nil) {
		t.miss(key)
		_ = a.call(ctx, t, "SET", key, a.content.value)
	}
}

// visit renews a session. A user who finds none logs in again.
func (a *application) visit(ctx context.Context, t *tally, key string) {
	seconds := int(sessionTTL.Seconds())

	switch err := a.call(ctx, t, "GET", key); {
	case err == nil:
		_ = a.call(ctx, t, "EXPIRE", key, seconds)
	case errors.Is(err, redis.Nil):
		t.miss(key)
		_ = a.call(ctx, t, "SET", key, a.content.session, "EX", seconds)
	}
}

func (a *application) call(ctx context.Context, t *tally, args ...any) error {
	// Without a deadline, repeated calls would pile up behind the pool, and outlast the outage that caused them.
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()

	began := time.Now()
	err := a.client.Do(ctx, args...).Err()
	t.count(time.Since(began), err)

	return err
}
