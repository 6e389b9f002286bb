package loader

import (
	"container/list"
	"context"
	"sync"
)

// places bounds how many loads do something at a time; the others wait in the order of their
// arrival. Each level of nesting has places of its own: if loaders waited for loads that wait for
// their places, none would end.
type places struct {
	limit int // of each level

	mu     sync.Mutex
	outer  int            // the limit of level 0, which may be lowered
	levels map[int]*level // those that are in use
}

type level struct {
	taken int
	queue list.List // of chan struct{}, closed when a place is handed over
}

func newPlaces(limit int) *places {
	return &places{limit: limit, outer: limit, levels: map[int]*level{}}
}

// place is one that was taken. The zero value is none.
type place struct {
	of    *places
	level int
}

// take waits for a place at the level of d, which may rise meanwhile. It returns none if ctx ends.
func (p *places) take(ctx context.Context, d *depth) (taken place, queued bool) {
	for {
		n := d.level()
		l, ticket, granted := p.enter(n)
		if ticket == nil {
			return place{p, n}, queued
		}
		queued = true
		select {
		case <-granted:
		case <-d.raised:
		case <-ctx.Done():
		}
		if p.leave(n, l, ticket, granted) {
			return place{p, n}, true
		}
		if ctx.Err() != nil {
			return place{}, true
		}
	}
}

// enter takes a place at level n, or else returns a ticket of its queue.
func (p *places) enter(n int) (l *level, ticket *list.Element, granted chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l = p.levels[n]
	if l == nil {
		l = new(level)
		p.levels[n] = l
	}
	if l.taken < p.limitOf(n) {
		l.taken++
		return l, nil, nil
	}
	granted = make(chan struct{})
	return l, l.queue.PushBack(granted), granted
}

// leave ends a wait, and tells whether it has brought a place.
func (p *places) leave(n int, l *level, ticket *list.Element, granted chan struct{}) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-granted:
		return true
	default:
		l.queue.Remove(ticket)
		p.handOver(n)
		return false
	}
}

func (p *places) limitOf(n int) int {
	if n == 0 {
		return p.outer
	}
	return p.limit
}

// setOuter changes the limit of loads that no loader waits for.
func (p *places) setOuter(limit int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.outer = limit
	p.handOver(0)
}

// demand returns how many loads of level 0 have a place or wait for one.
func (p *places) demand() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.levels[0]; l != nil {
		return l.taken + l.queue.Len()
	}
	return 0
}

// contended tells whether a load of level 0 waits.
func (p *places) contended() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.levels[0] != nil && p.levels[0].queue.Len() > 0
}

// handOver gives the free places of level n to those who wait. The caller holds mu.
func (p *places) handOver(n int) {
	l := p.levels[n]
	if l == nil {
		return
	}
	for l.queue.Len() > 0 && l.taken < p.limitOf(n) {
		l.taken++
		close(l.queue.Remove(l.queue.Front()).(chan struct{}))
	}
	if l.taken == 0 && n > 0 {
		delete(p.levels, n)
	}
}

// free gives the place back, once.
func (t *place) free() {
	p := t.of
	if p == nil {
		return
	}
	t.of = nil
	p.mu.Lock()
	defer p.mu.Unlock()
	p.levels[t.level].taken--
	p.handOver(t.level)
}
