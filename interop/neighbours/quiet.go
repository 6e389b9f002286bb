package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	quietCount = 32
	// visitEvery is the mean time between two calls of a quiet client. Together they leave a proxy calm.
	visitEvery = 50 * time.Millisecond
	// quietTimeout is the default of go-redis before 9.22.
	quietTimeout = 3 * time.Second

	sessionSize = 300
	lockSize    = 40
	lifetime    = time.Hour

	// renewing is the activity of the quiet clients that every case has.
	renewing = "sessions and locks"
)

var extendLock = redis.NewScript(`local v = redis.call('GET', KEYS[1]) if v == ARGV[1] then redis.call('EXPIRE', KEYS[1], ARGV[2]) end return v`)

// quietClient is a worker of an application, with a connection of its own.
type quietClient struct {
	client  *redis.Client
	session string
	lock    string
}

type quietClients []quietClient

// newQuietClients connects nothing yet. close must follow.
func newQuietClients(s *site) (all quietClients) {
	options := s.clientOptions()
	options.ReadTimeout = quietTimeout

	for i := range quietCount {
		all = append(all, quietClient{redis.NewClient(options), s.healthyKey("sess", i), s.healthyKey("lock", i)})
	}

	return all
}

func (all quietClients) close() {
	for _, q := range all {
		_ = q.client.Close()
	}
}

// prepare stores the sessions and locks, and makes each client's first call.
func (all quietClients) prepare(ctx context.Context, s *site) error {
	for _, q := range all {
		err := errors.Join(
			store(ctx, s.direct, []string{q.session}, sessionSize),
			store(ctx, s.direct, []string{q.lock}, lockSize),
			q.extend(ctx).Err(),
		)
		if err != nil {
			return err
		}
	}

	return nil
}

func (q quietClient) extend(ctx context.Context) *redis.Cmd {
	return extendLock.Run(ctx, q.client, []string{q.lock}, valueOf(q.lock, lockSize), lifetime.Seconds())
}

// start sets them going, until stop is called.
func (all quietClients) start(ctx context.Context, seed uint64, o *outcome) (stop func()) {
	pacing, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup

	for i, q := range all {
		d := newDice(seed*quietCount + uint64(i))

		running.Go(func() { // ends with stop
			// A call's time counts from when it was due, or a long wait would hide the visitors who came meanwhile.
			for due := time.Now(); ; {
				due = due.Add(time.Duration(d.ExpFloat64() * float64(visitEvery)))
				if proc.Pause(pacing, time.Until(due)) != nil {
					return
				}

				q.visit(ctx, d, o)
				o.noteLatency(renewing, time.Since(due))
			}
		})
	}

	return func() {
		cancel()
		running.Wait()
	}
}

func (q quietClient) visit(ctx context.Context, d dice, o *outcome) {
	key := q.session
	size := sessionSize
	var value string
	var err error

	switch d.IntN(4) {
	case 0:
		value, err = q.client.Get(ctx, key).Result()
	case 1:
		key = q.lock
		size = lockSize
		value, err = q.extend(ctx).Text()
	default:
		value, err = q.client.GetEx(ctx, key, lifetime).Result()
	}

	// To the visitor, an evicted session is a failure like any other.
	if errors.Is(err, redis.Nil) {
		err = fmt.Errorf("%s is gone", key)
	}

	if o.noteCall(err) && !isValueOf(key, size, value) {
		o.noteWrong(key + " has another value")
	}
}
