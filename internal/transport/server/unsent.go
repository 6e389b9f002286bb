package server

import (
	"bytes"
	"slices"
	"sync"
)

// unsentReply is a large reply that one or more clients have not read yet.
type unsentReply struct {
	bytes   []byte // never written
	readers int
}

// unsentReplies are those of a server. The many readers of a large value get the same bytes, and slow ones would keep
// a copy each. With one copy for all, they leave the memory to other readers, who would otherwise wait for their turn.
type unsentReplies struct {
	budget *budget
	pool   *largePool

	mu  sync.Mutex
	all []*unsentReply
}

// hold takes the buffer of a reply, and returns one with the same bytes, which may be another reader's. The caller
// books that as if it were its own.
func (u *unsentReplies) hold(buf []byte) *unsentReply {
	u.mu.Lock()
	defer u.mu.Unlock()

	same := -1
	if u.budget.tight() { // with memory to spare, a copy costs less than a comparison
		same = slices.IndexFunc(u.all, func(r *unsentReply) bool { return bytes.Equal(r.bytes, buf) })
	}

	if same < 0 {
		r := &unsentReply{bytes: buf, readers: 1}
		u.all = append(u.all, r)

		return r
	}

	r := u.all[same]
	r.readers++
	u.budget.held.Add(-int64(cap(r.bytes)))
	u.pool.put(buf)

	return r
}

// release ends one hold, and precedes the end of its booking. r may be nil.
func (u *unsentReplies) release(r *unsentReply) {
	if r == nil {
		return
	}

	u.mu.Lock()
	defer u.mu.Unlock()

	r.readers--
	if r.readers > 0 {
		u.budget.held.Add(int64(cap(r.bytes)))
		return
	}

	u.all = slices.DeleteFunc(u.all, func(other *unsentReply) bool { return other == r })
	u.pool.put(r.bytes)
}
