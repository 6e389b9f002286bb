package protect

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// This file remembers, for holdoff, deletes that are too many to list. It never forgets one. Where it is
// short of room, it takes some other keys for deleted too, which costs each of them a load.

const (
	maxPurges = 256
	// The filter has 2^filterBits cells, and a key has filterProbes of them.
	filterBits   = 19
	filterProbes = 3
)

// bulkDeletes are deletes by prefix, and those of single keys beyond maxDeletes.
type bulkDeletes struct {
	until atomic.Int64 // after this, none matters; 0: there are none. Written under mu

	mu     sync.RWMutex
	purges []purge // the oldest first
	filter []int64 // a Bloom filter whose cells hold the latest limit of their keys; nil while unused
}

type purge struct {
	engine.Prefix
	anyDB bool
	at    int64
	until int64 // the longest holdoff has passed
}

func filterCell(id keyID, probe int) keyID { return (id >> (probe * filterBits)) % (1 << filterBits) }

// addKey notes the last millisecond in which a value of a key may live.
func (b *bulkDeletes) addKey(id keyID, limit int64) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.filter == nil {
		b.filter = make([]int64, 1<<filterBits)
	}
	for probe := range filterProbes {
		cell := &b.filter[filterCell(id, probe)]
		*cell = max(*cell, limit)
	}
	b.until.Store(max(b.until.Load(), limit))
}

// notePurge begins holdoff for a prefix, if a rule for any of its keys has that.
func (s *Service) notePurge(p engine.Prefix) {
	var longest int64
	b := s.book.Load()
	for _, r := range b.all() {
		if len(b.versioned) > 0 || strings.HasPrefix(r.Key, p.Text) || (r.Prefix && strings.HasPrefix(p.Text, r.Key)) {
			longest = max(longest, r.holdoff)
		}
	}

	if longest > 0 {
		now := s.o.Now()
		s.bulk.addPurge(purge{Prefix: p, at: now, until: now + longest})
	}
}

func (b *bulkDeletes) addPurge(p purge) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.purges = slices.DeleteFunc(b.purges, func(old purge) bool {
		return old.until < p.at || (old.Prefix == p.Prefix && !old.anyDB)
	})
	if len(b.purges) == maxPurges {
		oldest := b.purges[0]
		next := &b.purges[1]
		next.Text = commonPrefix(oldest.Text, next.Text)
		next.anyDB = oldest.anyDB || oldest.DB != next.DB
		next.until = max(oldest.until, next.until)
		b.purges = slices.Delete(b.purges, 0, 1)
	}

	b.purges = append(b.purges, p)
	b.until.Store(max(b.until.Load(), p.until))
}

func commonPrefix(a, b string) string {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// limit returns the last millisecond in which a value of a key may live. It may be past.
func (b *bulkDeletes) limit(id keyID, db dbkey.DB, key []byte, holdoff, now int64) (limit int64) {
	if b.until.Load() < now {
		return 0
	}

	b.mu.RLock()
	defer b.mu.RUnlock()

	if b.filter != nil {
		limit = now + holdoff - 1
		for probe := range filterProbes {
			limit = min(limit, b.filter[filterCell(id, probe)])
		}
	}
	for _, p := range b.purges {
		if (p.anyDB || p.DB == db) && p.Covers(p.DB, key) {
			limit = max(limit, p.at+holdoff-1)
		}
	}
	return limit
}

// forget frees the memory once all is over.
func (b *bulkDeletes) forget(now int64) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.until.Load() < now {
		b.until.Store(0)
		b.purges = nil
		b.filter = nil
	}
}
