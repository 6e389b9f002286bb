package loader

import (
	"context"
	"sync"
	"time"
)

// Derived values.
//
// A loader that reads other caches normally gets nothing from the process's memory, because its result
// would stay in the cluster for a whole TTL. While a node is down, that would spend the ration on rows that
// the process knows. So it gets them then, and its result is derived: it counts as an old value of the age
// of its oldest part, is never stored in the cluster, and goes only to callers that accept that age.

// parts is what a running loader may take from memory, and what it has taken.
type parts struct {
	tolerance time.Duration // the greatest age; 0 if it may take nothing
	storable  bool          // its result could be cached, so fresh parts are worth a load

	mu     sync.Mutex
	oldest time.Time // when the oldest was current; zero if there is none
	node   string    // that was down
}

// tolerance returns how old a value from memory may be for a caller and all loaders that wait for it.
func (c *Cache[K, V]) tolerance(ctx context.Context) time.Duration {
	switch {
	case c.AskedFresh != nil && c.AskedFresh(ctx):
		return 0
	case Nesting(ctx) > 0:
		return min(c.MaxStale, ancestorOf(ctx).parts.tolerance)
	}
	return c.MaxStale
}

// allowParts prepares p for the load of flights.
func (c *Cache[K, V]) allowParts(ctx context.Context, p *parts, flights []*flight[K, V]) {
	p.tolerance = c.tolerance(ctx)
	for _, f := range flights {
		p.storable = p.storable || f.seen.state != failed
		if f.forced || f.strict || c.hasPolicy(f.name) {
			p.tolerance = 0
		}
	}
}

// tookPart tells the loader of ctx, if there is one, of an answer that it is given.
func tookPart(ctx context.Context, a *answer) {
	loader := ancestorOf(ctx)
	if loader == nil || a.basis.IsZero() {
		return
	}

	p := &loader.parts
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.oldest.IsZero() || a.basis.Before(p.oldest) {
		p.oldest = a.basis
		p.node = a.node
	}
}

// mark makes rows derived if their loader has taken an old part.
func (p *parts) mark(rows []row) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.oldest.IsZero() {
		return
	}

	for i := range rows {
		rows[i].basis = p.oldest
		rows[i].node = p.node
		rows[i].source = FromStale
	}
}
