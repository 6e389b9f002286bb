package loader

import (
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
)

const (
	pingEvery   = 2 * time.Second
	pingTimeout = time.Second
	// A node is watched for so many times MaxStale after the last read from it.
	watchFor = 10
)

// contacts are the nodes that caches with MaxStale read from. A process that happens to read nothing during
// an absence must still know of it (see currentAt), so it sends a PING to those that it has not heard from.
type contacts struct {
	maxStale atomic.Int64                        // the longest of all caches
	byNode   atomic.Pointer[map[string]*contact] // replaced under mu
	mu       sync.Mutex
}

// contact has the Unix nanoseconds of a node's last answers.
type contact struct{ read, pinged atomic.Int64 }

func (s *contacts) all() map[string]*contact {
	if all := s.byNode.Load(); all != nil {
		return *all
	}
	return nil
}

func (s *contacts) change(edit func(map[string]*contact)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string]*contact{}
	maps.Copy(all, s.all())
	edit(all)
	s.byNode.Store(&all)
}

// lastHeard returns when a node last answered, or now if it is not watched.
func (s *contacts) lastHeard(node string, now time.Time) time.Time {
	if c := s.all()[node]; c != nil {
		return time.Unix(0, max(c.read.Load(), c.pinged.Load()))
	}
	return now
}

// heard notes that a node has answered a read.
func (c *Cache[K, V]) heard(node string, at time.Time) {
	if c.MaxStale == 0 || node == "" {
		return
	}
	if known := c.rt.contacts.all()[node]; known != nil {
		known.read.Store(at.UnixNano())
		return
	}

	added := new(contact)
	added.read.Store(at.UnixNano())
	c.rt.contacts.change(func(all map[string]*contact) { all[node] = added })
}

// watchNodes begins to keep contacts and absences, for a cache with the given MaxStale.
func (r *Runtime) watchNodes(maxStale time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.contacts.maxStale.Load()
	r.contacts.maxStale.Store(max(before, int64(maxStale)))
	if before > 0 || r.ctx.Err() != nil {
		return
	}

	r.wg.Go(func() { // ends with Close
		for await.Sleep(r.ctx, pingEvery) {
			longest := time.Duration(r.contacts.maxStale.Load())
			r.absences.forget(longest)
			r.pingQuietNodes(longest)
		}
	})
}

func (r *Runtime) pingQuietNodes(maxStale time.Duration) {
	var wg sync.WaitGroup
	defer wg.Wait()

	for node, c := range r.contacts.all() {
		switch quiet := time.Since(time.Unix(0, c.read.Load())); {
		case quiet/watchFor > maxStale:
			r.contacts.drop(node)
		case quiet >= pingEvery:
			wg.Go(func() { r.ping(node, c) }) // ends within pingTimeout
		}
	}
}

func (s *contacts) drop(node string) {
	s.change(func(all map[string]*contact) { delete(all, node) })
}

func (r *Runtime) ping(node string, c *contact) {
	ctx, cancel := context.WithTimeout(r.ctx, pingTimeout)
	defer cancel()

	_, err := r.store.DoNode(ctx, node, "PING")
	switch {
	case !errors.Is(err, errs.ErrUnavailable) && ctx.Err() == nil: // a refusal by an ACL is an answer too
		c.pinged.Store(time.Now().UnixNano())
	case r.slotsOf(node).Empty(): // deletes go to its successors
		r.contacts.drop(node)
	default:
		r.noteDown(node, nil)
	}
}
