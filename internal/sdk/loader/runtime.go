package loader

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/lib/retryset"
	"github.com/ringcache/ringcache/internal/lib/twogen"
)

const (
	maxBatches    = 16384 // that run or wait; more are shed
	maxBackground = 1024  // above so many, no refresh starts in the background
)

// Runtime is what the caches of one client share: the bound on loads, the last known
// values, and the work that waits for a node to come back.
type Runtime struct {
	store    Store
	recall   Recall
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	ticks    atomic.Uint64
	loads    *places
	wake     chan struct{} // capacity 1: the backlog has work
	memory   *memory
	deletes  *retryset.Set[pendingDelete]
	echoes   echoes
	lost     atomic.Int64 // deletes that were dropped since the last report
	fills    pendingFills
	outages  outages
	absences absences
	contacts contacts
	suspects *retryset.Set[suspect]
	tags     tagBook
	zstd     zstdCodec

	mu      sync.Mutex // orders spawn, queueDelete and Close
	batches atomic.Int64
	wg      sync.WaitGroup
}

// Recall ends the copies that other processes keep of some keys. It follows the deletes that happen
// after their caller has returned: the repetitions of failed ones, and those of InvalidateAgain.
type Recall func(ctx context.Context, names []string) error

// NewRuntime starts a Runtime. By default it runs 64 loads at a time and remembers 16 MiB;
// negative memoryBytes remember nothing. recall may be nil.
func NewRuntime(store Store, maxLoads, memoryBytes int, recall Recall) *Runtime {
	r := &Runtime{store: store, wake: make(chan struct{}, 1), memory: newMemory(cmp.Or(memoryBytes, 16<<20))}
	r.recall = recall
	r.deletes = retryset.New[pendingDelete](retryset.Limits{Bytes: maxDeleteBytes, Overhead: deleteOverhead})
	r.suspects = retryset.New[suspect](retryset.Limits{Bytes: maxSuspectBytes, Overhead: suspectOverhead})
	r.echoes.all, r.outages.nodes = map[*echo]struct{}{}, map[string]*outage{}
	r.tags.sightings = twogen.New[sighting](sightingBytes)
	r.loads = newPlaces(cmp.Or(maxLoads, 64))
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.wg.Go(r.workOffBacklog) // ends with Close
	return r
}

// Close cancels the loads, lets running fills end and tries the pending deletes once
// more. A loader that ignores its context is left behind after closeGrace. It returns the
// deletes that are lost, or nil.
func (r *Runtime) Close() *Unflushed {
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.wg.Wait()
	left := r.hurryEchoes()
	r.repeatDeletes(context.Background())
	for _, e := range r.deletes.Sample(math.MaxInt) {
		left = append(left, e.Key)
	}
	return r.report(left)
}

// moment orders the events of one process. Whatever advances the clock after another
// event has read it gets a greater tick.
type moment struct {
	tick uint64
	time time.Time
}

func (r *Runtime) now() moment     { return moment{r.ticks.Load(), time.Now()} }
func (r *Runtime) advance() moment { return moment{r.ticks.Add(1), time.Now()} }

// spawn runs work in a goroutine that Close waits for, unless limit are running.
func (r *Runtime) spawn(limit int, work func()) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return errs.ErrClosed
	}
	if r.batches.Load() >= int64(limit) {
		return fmt.Errorf("%w: %d loads are waiting for the origin", errs.ErrShed, limit)
	}
	r.batches.Add(1)
	r.wg.Go(func() {
		defer r.batches.Add(-1)
		work()
	})
	return nil
}

func (r *Runtime) do(ctx context.Context, ops []Op) {
	if len(ops) > 0 {
		r.store.Do(ctx, ops)
	}
}

// read is readAll for one key.
func (r *Runtime) read(ctx context.Context, name string, now time.Time, leeway Leeway) Reply {
	if r.deletes.Has(name) {
		return r.readAll(ctx, []string{name}, leeway)[0].Reply
	}
	return r.store.Read(ctx, name, now, leeway)
}

// readAll reads keys. One with a pending delete is deleted instead, and so is missing.
func (r *Runtime) readAll(ctx context.Context, names []string, leeway Leeway) []Op {
	ops := make([]Op, len(names))
	for i, name := range names {
		ops[i].Key, ops[i].Leeway = name, leeway
		if r.deletes.Has(name) {
			ops[i].Verb = Delete
		}
	}
	began := r.now()
	r.do(ctx, ops)
	var deleted []string
	for _, op := range ops {
		if op.Verb == Delete && op.Err == nil {
			deleted = append(deleted, op.Key)
		}
	}
	if r.recalled(ctx, deleted) {
		for _, name := range deleted {
			r.settleDelete(name, began)
		}
	}
	return ops
}

// recalled tells whether no other process is left with a copy of keys that have been deleted.
func (r *Runtime) recalled(ctx context.Context, names []string) bool {
	return (r.recall == nil) || (len(names) == 0) || (r.recall(ctx, names) == nil)
}

// offer sends v unless c is full.
func offer[T any](c chan T, v T) (sent bool) {
	select {
	case c <- v:
		return true
	default:
		return false
	}
}
