package hotspot

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
)

const (
	// maxCopies and maxCopyBytes bound the copies on one node, and maxFetches those on their way.
	maxCopies    = 1024
	maxCopyBytes = 32 << 20
	maxFetches   = 32
	// copyIdle is how long a copy is kept after it was last renewed.
	copyIdle = 2 * time.Second
)

// copies holds values of other nodes' keys at level 2. Reads renew them, and nobody invalidates
// them: their age alone keeps the promise.
type copies struct {
	reads   atomic.Uint64
	bytes   atomic.Int64 // changed under mu
	fetches sync.WaitGroup

	mu       sync.Mutex
	byKey    map[string]*held
	fetching int
	closed   bool
}

type held struct {
	hotkey.Copy
	valid    time.Time // when the request that returned it was about to be sent
	asked    time.Time // when the last one was
	fetching bool
}

// Copied reports whether a key of this node is at level 2.
func (s *Service) Copied(key string) bool { return s.own.Level(key) == hotkey.Copied }

// Copy returns this node's copy of another node's key, if it is fresh. It never waits: a missing or
// ageing copy is fetched in the background.
func (s *Service) Copy(key []byte) (_ hotkey.Copy, ok bool) {
	c := &s.copies
	c.mu.Lock()
	defer c.mu.Unlock()
	now, h := s.o.Now(), c.byKey[string(key)]
	if h == nil {
		if len(c.byKey) == maxCopies || len(key) > hotkey.MaxKeyLen {
			return hotkey.Copy{}, false
		}
		h = new(held)
		if c.byKey == nil {
			c.byKey = map[string]*held{}
		}
		c.byKey[string(key)] = h
		s.own.Wake()
	}
	if !h.fetching && now.Sub(h.asked) >= hotkey.CopyRefresh && c.fetching < maxFetches && !c.closed {
		s.startFetch(string(key), h, now)
	}
	out := h.Copy
	out.Age = now.Sub(h.valid)
	if out.Age > hotkey.MaxCopyAge {
		return out, false
	}
	if out.TTL > 0 {
		out.TTL -= out.Age
		if out.TTL < time.Millisecond {
			return out, false
		}
	}
	c.reads.Add(1)
	return out, true
}

// startFetch renews a copy; the mutex is held. If the owner refuses, because the key has left
// level 2, or cannot be reached, the copy is dropped.
func (s *Service) startFetch(key string, h *held, now time.Time) {
	c := &s.copies
	h.fetching, h.asked = true, now
	c.fetching++
	c.fetches.Go(func() { // ends within MaxCopyAge
		got, err := s.fetch(key)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.fetching--
		used := c.bytes.Add(-int64(len(h.Value)))
		*h = (held{asked: now})
		if err == nil && used+int64(len(got.Value)) <= maxCopyBytes {
			h.Copy, h.valid = got, now.Add(-got.Age)
			c.bytes.Add(int64(len(got.Value)))
		}
	})
}

func (s *Service) fetch(key string) (hotkey.Copy, error) {
	addr := s.o.Node.OwnerAddr(dbkey.Key(key))
	if addr == "" {
		return hotkey.Copy{}, errs.ErrNotServing
	}
	ctx, cancel := context.WithTimeout(s.ctx, hotkey.MaxCopyAge)
	defer cancel()
	v, err := s.o.Node.CallAt(ctx, addr, "HOTKEYS", "COPY", key) // a peer gives the name
	if err != nil {
		return hotkey.Copy{}, err
	}
	return hotkey.ParseCopy(v)
}

// expire drops the copies that nobody reads, and reports whether any are left.
func (c *copies) expire(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, h := range c.byKey {
		if !h.fetching && now.Sub(h.asked) > copyIdle {
			c.bytes.Add(-int64(len(h.Value)))
			delete(c.byKey, key)
		}
	}
	return len(c.byKey) > 0
}

func (c *copies) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.fetches.Wait()
}
