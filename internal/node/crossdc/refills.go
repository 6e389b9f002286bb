package crossdc

import (
	"hash/maphash"
	"sync/atomic"
	"time"
)

// refills remembers in 1 MiB which keys a comparison has removed. The next write of such a key only loads it
// again. If that sent a comparison too, a value that differs at every load would go back and forth for ever:
// each cluster would remove what the other has loaded.
//
// A key is remembered for as long as its removed value would have lived. One that shares its cell with a later
// key is forgotten sooner, which costs a load at the twin.
type refills struct {
	cells [1 << 17]atomic.Uint64 // a fingerprint, and below it the second at which the key is forgotten
	seed  maphash.Seed
}

func newRefills() *refills { return &refills{seed: maphash.MakeSeed()} }

func (r *refills) cell(key []byte) (cell *atomic.Uint64, fingerprint uint64) {
	h := maphash.Bytes(r.seed, key)

	return &r.cells[h%uint64(len(r.cells))], h >> 32
}

func (r *refills) expect(key []byte, until moment) {
	cell, fingerprint := r.cell(key)
	second := min(uint64(until/time.Second)+1, 1<<32-1)

	cell.Store((fingerprint << 32) | second)
}

func (r *refills) expects(key []byte, now moment) bool {
	cell, fingerprint := r.cell(key)
	entry := cell.Load()

	return (entry>>32 == fingerprint) && (now < moment(uint32(entry))*time.Second)
}

func (r *refills) forget(key []byte) {
	cell, fingerprint := r.cell(key)
	if entry := cell.Load(); entry>>32 == fingerprint {
		cell.CompareAndSwap(entry, 0)
	}
}
