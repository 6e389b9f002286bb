package engine

import (
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// A replica of an unsharded cluster is a mirror: it has the copies of one owner, and nothing else.
//
// The owner's evictions reach it as deletes, so it has room for all that the owner has, but only just. The deletes
// leave holes in its segments. If it evicted copies when its memory ends, as other holders do, it would lose keys that
// the owner keeps, and the owner's evictions would come on top. So it closes the holes first, and counts them as room.

const (
	// holeyPart is how much of a segment must be holes, as a divisor. It bounds the bytes that move for each that is gained.
	holeyPart = 32
	// lastingHoles is the part of the memory, as a divisor, whose holes may be too scattered for that.
	lastingHoles = 256
)

// mirror is what the engine knows of its one shard without that shard's lock.
type mirror struct {
	holes atomic.Int64 // dead bytes, as of the latest copy
}

func isMirror(e *Engine) bool { return (e.Sharding == ring.Unsharded) && !e.Serving(0) }

// noteHoles follows each copy that is stored.
func (s *shard) noteHoles() {
	if s.e.Sharding == ring.Unsharded {
		s.e.replicas.mirror.holes.Store(s.dead)
	}
}

// closeHolesOfMirror moves the copies out of the segment with the most holes, and reports whether there was one.
// A compaction would leave many short segments, each with an unused end.
func (s *shard) closeHolesOfMirror(now int64) bool {
	if !isMirror(s.e) {
		return false
	}

	// The entries of a former primary have become copies in the queues in which they were.
	var best, most uint32
	for id := range s.segs {
		g := &s.segs[id]
		if holes := g.size - g.live; (g.judged != 0) && (holes > most) && (holes >= g.size/holeyPart) {
			best = uint32(id)
			most = holes
		}
	}
	if best == 0 {
		return false
	}

	s.putBehindHand(&s.segs[best])
	ev := evictor{policy: &policy{}, now: now, keeps: func(record) bool { return true }}
	ev.empty(s, best, unbounded, unbounded)

	return true
}

// fits reports whether so many bytes more stay within the room, once the holes are closed.
func (m *mirror) fits(used, size, room int64) bool {
	closable := max(m.holes.Load()-(used/lastingHoles), 0)

	return used-closable+size < room
}
