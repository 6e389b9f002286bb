package loader

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
)

const (
	// DefaultCloseTimeout outlasts a short freeze and the longest pause between two dials.
	DefaultCloseTimeout = 5 * time.Second

	flushPoll    = 10 * time.Millisecond
	maxEchoBytes = 16 << 20 // further second deletes are dropped
	echoOverhead = 256      // bytes beside the keys
)

// echo is the second delete of some keys.
type echo struct {
	names []string
	bytes int
	timer *time.Timer
	done  chan struct{}
}

// echoes are those that are not yet done.
type echoes struct {
	mu    sync.Mutex
	all   map[*echo]struct{}
	bytes int
}

// removeTwice deletes keys now, and again after InvalidateAgain.
func (c *Cache[K, V]) removeTwice(ctx context.Context, names []string) map[string]error {
	failures := c.remove(ctx, names)
	if err := c.removeLater(names); err != nil {
		for _, name := range names {
			failures[name] = err
		}
	}
	return failures
}

// removeLater arranges the second delete. A load in between may have read a replica of the origin that
// lacked the change; the delete removes its result, or its lease.
func (c *Cache[K, V]) removeLater(names []string) error {
	if c.InvalidateAgain == 0 || len(names) == 0 {
		return nil
	}
	e := &echo{names: names, bytes: echoOverhead, done: make(chan struct{})}
	for _, name := range names {
		e.bytes += len(name) + 16
	}
	again := func() {
		c.remove(context.Background(), names)
		c.rt.recalled(context.Background(), names)
	}
	if c.rt.addEcho(e, c.InvalidateAgain, again) {
		return nil
	}
	err := fmt.Errorf("%w: the second delete has no room among %d MiB of others, or the cache is closed", errs.ErrDeleteLost, maxEchoBytes>>20)
	c.rt.lost.Add(int64(len(names)))
	for _, name := range names {
		c.note(DeleteDropped, name, err)
	}
	return err
}

func (r *Runtime) addEcho(e *echo, after time.Duration, remove func()) bool {
	all := &r.echoes
	all.mu.Lock()
	defer all.mu.Unlock()
	if r.ctx.Err() != nil || all.bytes+e.bytes > maxEchoBytes {
		return false
	}
	all.all[e] = struct{}{}
	all.bytes += e.bytes
	e.timer = time.AfterFunc(after, func() { // Close waits for done
		defer all.end(e)
		remove()
	})
	return true
}

func (all *echoes) end(e *echo) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.all, e)
	all.bytes -= e.bytes
	close(e.done)
}

func (all *echoes) list() []*echo {
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.Collect(maps.Keys(all.all))
}

// hurryEchoes sends the second deletes before their time, and returns the keys of those.
func (r *Runtime) hurryEchoes() (early []string) {
	for _, e := range r.echoes.list() {
		if e.timer.Stop() {
			early = append(early, e.names...)
			r.echoes.end(e)
		}
		<-e.done
	}
	ops := make([]Op, len(early))
	for i, name := range early {
		ops[i] = Op{Verb: Delete, Key: name}
	}
	r.do(context.Background(), ops)
	return early
}

// Unflushed mirrors client.FlushError.
type Unflushed struct {
	Keys    []string
	Dropped int
	Closed  bool
}

func (u *Unflushed) Error() string {
	text := fmt.Sprintf("%d deletes are not done", len(u.Keys))
	if len(u.Keys) > 0 {
		text += fmt.Sprintf(", such as that of %.64q", u.Keys[0])
	}
	if u.Dropped > 0 {
		text += fmt.Sprintf(", and %d were dropped", u.Dropped)
	}
	return text + ": " + u.Unwrap().Error()
}

func (u *Unflushed) Unwrap() error {
	if u.Closed || u.Dropped > 0 {
		return errs.ErrDeleteLost
	}
	return errs.ErrDeletePending
}

// report returns nil if no keys are left and no delete was dropped since the last report.
func (r *Runtime) report(keys []string) *Unflushed {
	slices.Sort(keys)
	u := &Unflushed{Keys: slices.Compact(keys), Dropped: int(r.lost.Swap(0)), Closed: r.ctx.Err() != nil}
	if len(u.Keys) == 0 && u.Dropped == 0 {
		return nil
	}
	return u
}

// Flush waits for the deletes that were pending or delayed when it was called.
func (r *Runtime) Flush(ctx context.Context) *Unflushed {
	return r.report(r.flush(ctx))
}

func (r *Runtime) flush(ctx context.Context) (left []string) {
	for _, e := range r.echoes.list() {
		await.Receive(ctx, e.done)
		select {
		case <-e.done:
		default:
			left = append(left, e.names...)
		}
	}
	for _, e := range r.deletes.Sample(math.MaxInt) {
		for {
			if p, ok := r.deletes.Get(e.Key); !ok || p.first != e.Value.first {
				break
			}
			if r.ctx.Err() != nil || !await.Sleep(ctx, flushPoll) {
				left = append(left, e.Key)
				break
			}
		}
	}
	return left
}

// Drain is Flush before Close, which does the reporting.
func (r *Runtime) Drain(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r.flush(ctx)
}
