package engine

import (
	"math"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// A sample of the hits tells which part of the reads goes to keys that have a copy. Heat cannot tell
// that: to it a key that is read once a second is as hot as one that gets half of all reads.

const (
	// maxSampledHits bounds the sample. When it is full, every other hit is dropped and the rate is halved.
	maxSampledHits = 64
	// sampleCalm is after how many ms with few hits the rate rises again.
	sampleCalm = 1000
)

// SampledHit is a read that found its key.
type SampledHit struct {
	Slot   uint16
	Name   []byte // package dbkey
	Weight int    // the reads that it stands for
}

type hitSample struct {
	below atomic.Uint64 // see picks; 0: nothing is sampled

	mu       sync.Mutex // after a shard's
	hits     []SampledHit
	halvings int
	taken    int   // hits since calmFrom
	calmFrom int64 // ms
}

// picks reports whether the hit with a serial number is sampled. Multiples of the golden ratio have no
// period that a pattern of requests could share.
func (h *hitSample) picks(serial int64) bool {
	return uint64(serial)*0x9e3779b97f4a7c15 < h.below.Load()
}

func (h *hitSample) add(slot uint16, db DB, key []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.hits) == cap(h.hits) {
		return // sampling has just ended
	}

	h.hits = h.hits[:len(h.hits)+1]
	hit := &h.hits[len(h.hits)-1]
	*hit = SampledHit{Slot: slot, Name: dbkey.Append(hit.Name[:0], db, key), Weight: 1 << h.halvings}
	if len(h.hits) < maxSampledHits {
		return
	}

	coins := rng{uint64(h.calmFrom) + uint64(h.halvings)}
	for i := range maxSampledHits / 2 {
		kept := h.hits[2*i+coins.below(2)]
		kept.Name = append(h.hits[i].Name[:0], kept.Name...)
		kept.Weight *= 2
		h.hits[i] = kept
	}
	h.hits = h.hits[:maxSampledHits/2]
	h.setHalvings(h.halvings + 1)
}

func (h *hitSample) setHalvings(n int) {
	h.halvings = n
	h.below.Store(math.MaxUint64 >> n)
}

// SampleHits begins or ends the sampling of hits.
func (e *Engine) SampleHits(on bool) {
	h := &e.hitSample
	h.mu.Lock()
	defer h.mu.Unlock()

	h.hits = nil
	h.below.Store(0)
	if on {
		h.hits = make([]SampledHit, 0, maxSampledHits)
		h.setHalvings(0)
	}
}

// TakeSampledHits calls fn for the sample of the hits since the last call. fn borrows the name, and
// must not call the engine. The rate adapts to some dozens of hits a second.
func (e *Engine) TakeSampledHits(fn func(SampledHit)) {
	now := e.now()
	h := &e.hitSample
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.hits == nil {
		return
	}

	for _, hit := range h.hits {
		fn(hit)
	}
	h.taken += len(h.hits)
	h.hits = h.hits[:0]

	switch {
	case h.taken > 2*maxSampledHits:
		h.setHalvings(h.halvings + 1)
	case now-h.calmFrom < sampleCalm:
		return
	case h.taken < maxSampledHits/4:
		h.setHalvings(max(h.halvings-1, 0))
	}
	h.taken = 0
	h.calmFrom = now
}
