package loader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// maxNesting bounds the level that another node may claim for its request.
const maxNesting = 1 << 20

var errCycle = errors.New("cycle: the key's loader needs the key itself")

// ancestor is a call of a loader, as the reads that it makes find it in their context.
type ancestor struct {
	parent  *ancestor
	rt      *Runtime // nil for that of WithNesting
	origin  *origin
	names   map[string]bool // that it loads
	depth   *depth          // of all flights that it holds up
	ended   atomic.Bool
	remarks remarks
	parts   parts
}

type ancestorKey struct{}

func ancestorOf(ctx context.Context) *ancestor {
	a, _ := ctx.Value(ancestorKey{}).(*ancestor)
	return a
}

// loadsFrom tells whether a, which may be nil, or one of its ancestors is a running load from o.
func (a *ancestor) loadsFrom(o *origin) bool {
	for ; a != nil; a = a.parent {
		if a.origin == o && !a.ended.Load() {
			return true
		}
	}
	return false
}

// Nesting returns how many loaders wait for the caller.
func Nesting(ctx context.Context) int {
	if a := ancestorOf(ctx); a != nil {
		return a.depth.level() + 1
	}
	return 0
}

// WithNesting returns a context of the given level that no loader of this process waits for.
func WithNesting(ctx context.Context, level int) context.Context {
	return context.WithValue(ctx, ancestorKey{}, &ancestor{depth: newDepth(min(max(level, 0), maxNesting) - 1)})
}

// Bare returns a context that ends with a loader's, and has none of the values of its callers.
func Bare(ctx context.Context) context.Context { return bare{ctx} }

type bare struct{ context.Context }

func (b bare) Value(key any) any {
	if key == (ancestorKey{}) {
		return b.Context.Value(key)
	}
	return nil
}

// failCycles fails the requests that would repeat the whole load of an ancestor. A part of
// a batch is no cycle: one row may need another.
func (c *Cache[K, V]) failCycles(ctx context.Context, all []*request[K, V]) {
	for a := ancestorOf(ctx); a != nil; a = a.parent {
		if a.rt != c.rt || a.ended.Load() {
			continue
		}
		again := map[string]bool{}
		for _, q := range all {
			if a.names[q.name] {
				again[q.name] = true
			}
		}
		for _, q := range all {
			if again[q.name] && len(again) == len(a.names) {
				q.result.Err = fmt.Errorf("load %.64q: %w", q.name, errCycle)
			}
		}
	}
}

// heldBy tells whether a key's lease or its flight f, which may be nil, waits for a or
// one of its ancestors.
func (c *Cache[K, V]) heldBy(a *ancestor, name string, f *flight[K, V]) bool {
	for ; a != nil; a = a.parent {
		if a.rt == c.rt && !a.ended.Load() && (a.names[name] || f != nil && f.depth == a.depth) {
			return true
		}
	}
	return false
}

// depth is the level of nesting of a batch: one more than that of any loader that waits for it. So a
// load never waits for a place that one of its waiters holds. The level rises when a deeper loader
// joins the batch, and with it that of the batches which its own loader waits for.
type depth struct {
	raised await.Signal

	mu    sync.Mutex
	n     int
	below []*depth // only appended to
}

func newDepth(level int) *depth { return &depth{raised: await.NewSignal(), n: level} }

func (d *depth) level() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.n
}

// waitsFor notes that the loader of d waits for another batch.
func (d *depth) waitsFor(other *depth) {
	d.mu.Lock()
	if len(d.below) == 0 || d.below[len(d.below)-1] != other {
		d.below = append(d.below, other)
	}
	level := d.n
	d.mu.Unlock()
	other.raise(level+1, []*depth{d})
}

// raise stops at the batches above, through which loaders in a cycle would raise each other for ever.
func (d *depth) raise(level int, above []*depth) {
	d.mu.Lock()
	below, rises := d.below, level > d.n && !slices.Contains(above, d)
	if rises {
		d.n = level
	}
	d.mu.Unlock()
	if !rises {
		return
	}
	d.raised.Notify()
	for _, b := range below {
		b.raise(level+1, append(above, d))
	}
}
