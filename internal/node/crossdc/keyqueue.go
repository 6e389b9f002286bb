package crossdc

import (
	"bytes"
	"encoding/binary"
	"iter"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// A queue of more than scanBytes has an index, which takes about indexBytes per key.
	scanBytes  = 2 << 10
	indexBytes = 24
	// An empty queue keeps a buffer of up to keepBytes.
	keepBytes = 128
)

// packed is a list of keys, each behind its length as a uvarint.
type packed []byte

func (p packed) with(key []byte) packed {
	return append(binary.AppendUvarint(p, uint64(len(key))), key...)
}

// first returns the first key and the bytes that it takes; 0 at the end, or if p is damaged.
func (p packed) first() (key []byte, size int) {
	length, n := binary.Uvarint(p)
	if n <= 0 || length > uint64(len(p)-n) {
		return nil, 0
	}
	return p[n : n+int(length)], n + int(length)
}

func (p packed) all() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		rest := p
		for key, size := rest.first(); size > 0 && yield(key); key, size = rest.first() {
			rest = rest[size:]
		}
	}
}

// keyQueue holds keys in the order of their arrival, at about a byte more than their length.
// Positions count the bytes that ever went through it.
type keyQueue struct {
	keys      packed
	index     map[uint32]int64 // positions by engine.Fingerprint; a collision only lets a key in twice
	front     int64            // the position of keys[0]
	handedOut int64            // up to where keys have been handed out; a new change of these is news
	count     int64
}

func (q *keyQueue) bytes() int64 { return int64(len(q.keys) + indexBytes*len(q.index)) }

// waiting reports whether the queue has a key that has not been handed out.
func (q *keyQueue) waiting(key []byte) bool {
	if q.index != nil {
		at, ok := q.index[engine.Fingerprint(key)]
		if !ok || at < q.handedOut {
			return false
		}
		found, _ := q.keys[at-q.front:].first()
		return bytes.Equal(found, key)
	}
	for found := range q.keys[q.handedOut-q.front:].all() {
		if bytes.Equal(found, key) {
			return true
		}
	}
	return false
}

// cost is the most by which pushing a key raises bytes.
func (q *keyQueue) cost(key []byte) int64 {
	size := len(key) + binary.MaxVarintLen32
	switch {
	case q.index != nil:
		size += indexBytes
	case len(q.keys)+size > scanBytes:
		size += indexBytes * int(q.count+1)
	}
	return int64(size)
}

func (q *keyQueue) push(key []byte) {
	at := len(q.keys)
	q.keys = q.keys.with(key)
	q.count++
	if q.index == nil && len(q.keys) > scanBytes {
		q.index, at = map[uint32]int64{}, 0
	}
	for q.index != nil && at < len(q.keys) {
		next, size := q.keys[at:].first()
		q.index[engine.Fingerprint(next)] = q.front + int64(at)
		at += size
	}
}

// handOut returns keys from the front until they fill room, and the position behind them. They are
// valid until the next push.
func (q *keyQueue) handOut(room int) (keys packed, end int64) {
	n := 0
	for n < min(room, len(q.keys)) {
		_, size := q.keys[n:].first()
		n += size
	}
	end = q.front + int64(n)
	q.handedOut = max(q.handedOut, end)
	return q.keys[:n], end
}

// before returns what cut would remove.
func (q *keyQueue) before(end int64) packed { return q.keys[:max(end-q.front, 0)] }

// hasWaiting reports whether any key has not been handed out.
func (q *keyQueue) hasWaiting() bool { return q.handedOut < q.front+int64(len(q.keys)) }

// cut removes the keys before a position that handOut has returned.
func (q *keyQueue) cut(end int64) {
	whole := q.keys
	for q.front < end {
		key, size := q.keys.first()
		if q.index != nil && q.index[engine.Fingerprint(key)] == q.front {
			delete(q.index, engine.Fingerprint(key))
		}
		q.keys, q.front, q.count = q.keys[size:], q.front+int64(size), q.count-1
	}
	if q.count > 0 {
		return
	}
	q.keys = whole[:0]
	if q.index != nil || cap(whole) > keepBytes {
		q.keys, q.index = nil, nil
	}
}
