package proc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

const pollEvery = 20 * time.Millisecond

// fatalError ends a poll early.
type fatalError struct{ error }

func (e *fatalError) Unwrap() error { return e.error }

// Fatal makes Poll return err at once.
func Fatal(err error) error { return &fatalError{err} }

// Poll is PollEach every 20 ms.
func Poll(ctx context.Context, limit time.Duration, check func(context.Context) error) error {
	return PollEach(ctx, pollEvery, limit, check)
}

// PollEach repeats check now and then until it gives nil or an error of Fatal, limit has
// passed (then the last error is returned) or the context ends.
func PollEach(parent context.Context, every, limit time.Duration, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(parent, limit)
	defer cancel()
	tick := time.NewTicker(every)
	defer tick.Stop()
	var reason error
	for {
		err := check(ctx)
		var fatal *fatalError
		if err == nil || errors.As(err, &fatal) {
			return err
		}
		// A check that was cut short explains nothing. A socket may see the deadline before ctx does.
		deadline, _ := ctx.Deadline()
		if reason == nil || (ctx.Err() == nil && time.Now().Before(deadline)) {
			reason = err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("not within %v: %w", limit, cmp.Or(parent.Err(), reason))
		}
	}
}

// Pause returns after d, or with the error of the context that ended first.
func Pause(ctx context.Context, d time.Duration) error {
	if d > 0 && await.Sleep(ctx, d) {
		return nil
	}
	return ctx.Err()
}

// Every calls do once per period until ctx ends. It does not catch up after a slow call.
func Every(ctx context.Context, period time.Duration, do func()) {
	for tick := time.Tick(period); ; do() {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

// Watch runs Every in the background. stop ends it and waits for the last call.
func Watch(ctx context.Context, period time.Duration, do func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { Every(ctx, period, do) })
	return func() {
		cancel()
		wg.Wait()
	}
}
