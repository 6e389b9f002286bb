package protect

import (
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/storage/expired"
)

// A node has a store of expired values only while some rule has grace.

// graceState is what the rules with grace share.
type graceState struct {
	store  atomic.Pointer[expired.Store] // nil without such a rule; a hold uses only what it has loaded itself
	served atomic.Uint64
	opened await.Signal

	mu      sync.Mutex // for changes of store; no shard is locked under it
	stopped bool

	upkeep sync.Mutex // for Fit and Close of a store
}

func (b *book) longestGrace() (ms int64) {
	for _, r := range b.all() {
		ms = max(ms, r.Grace.Milliseconds())
	}

	return ms
}

// openGrace makes sure of a store if a rule needs one. After a failure the next tick tries again.
func (s *Service) openGrace() {
	g := &s.grace
	g.mu.Lock()
	defer g.mu.Unlock()

	longest := s.book.Load().longestGrace()
	if longest == 0 || g.stopped {
		return
	}

	if g.store.Load() == nil {
		store, err := expired.Open(s.o.Engine)
		if err != nil {
			return
		}

		s.o.Engine.SetHeir(store) // first, so that it hears of each change of a nominee
		g.store.Store(store)
		g.opened.Notify()
	}

	g.store.Load().KeepFor(longest)
}

// tendGrace fits the store to the free memory, or closes it when it is no longer needed.
func (s *Service) tendGrace(stop bool) {
	g := &s.grace
	g.upkeep.Lock()
	defer g.upkeep.Unlock()

	g.mu.Lock()
	store := g.store.Load()
	g.stopped = g.stopped || stop
	needed := !g.stopped && s.book.Load().longestGrace() > 0
	if store != nil && !needed {
		g.store.Store(nil)
		s.o.Engine.SetHeir(nil)
	}
	g.mu.Unlock()

	switch {
	case store == nil:
	case needed:
		store.Fit()
	default:
		store.Close()
	}
}

// runGrace tends each store while it is open. Without one it sleeps.
func (s *Service) runGrace() {
	for await.Receive(s.ctx, s.grace.opened) {
		for s.grace.store.Load() != nil && await.AlignedTick(s.ctx, expired.FitEvery) {
			s.tendGrace(false)
		}
	}
}
