package replica

import (
	"iter"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// A cut that is longer than a Batch arrives piece by piece (cuts.go). The receiver keeps those pieces aside, so that the
// copies stay as they were at the last cut if the owner dies in between.

// chunkBytes is about how much a chunk has.
const chunkBytes = 64 << 10

// asideRoom is the memory that all streams of a receiver use for that.
type asideRoom struct {
	bytes  atomic.Int64
	chunks sync.Pool // of *Batch
}

// aside has the records of one stream that wait for their cuts. The lock of the stream guards it.
type aside struct {
	room   *asideRoom
	shards map[uint16]*keptRecords // of the sender, that are open
}

// keptRecords are those of one shard, in their order. Each has a deadline in the place of its time to live.
type keptRecords struct {
	chunks []*Batch
	count  int
	bytes  int64
	latest keylog.Stamp // of their Batches
	// void has the number of records that were there when the copies of a slot ended or began anew.
	void map[uint16]int
}

func (s *aside) isOpen(shard uint16) bool { return (len(s.shards) > 0) && (s.shards[shard] != nil) }

func (s *aside) open(shard uint16) {
	if s.shards == nil {
		s.shards = map[uint16]*keptRecords{}
	}
	if s.shards[shard] == nil {
		s.shards[shard] = new(keptRecords)
	}
}

// keep copies a record of an open shard. Its time to live counts from sentAt, in ms.
func (s *aside) keep(shard uint16, r record, sentAt int64, latest keylog.Stamp) {
	kept := s.shards[shard]
	kept.latest = max(kept.latest, latest)
	if (len(kept.chunks) == 0) || (kept.chunks[len(kept.chunks)-1].size() >= chunkBytes) {
		chunk, _ := s.room.chunks.Get().(*Batch)
		if chunk == nil {
			chunk = new(Batch)
		}
		kept.chunks = append(kept.chunks, chunk.reset(0))
	}

	if (r.ttl > 0) && (r.kind != recordChange) && (r.kind != recordRemove) {
		r.ttl = max(sentAt+r.ttl, 1)
	}

	chunk := kept.chunks[len(kept.chunks)-1]
	before := chunk.size()
	chunk.append(&r)

	grown := int64(chunk.size() - before)
	kept.count++
	kept.bytes += grown
	s.room.bytes.Add(grown)
}

// latest is Batch.Latest for what is kept of a shard.
func (s *aside) latest(shard uint16) keylog.Stamp {
	if !s.isOpen(shard) {
		return 0
	}
	return s.shards[shard].latest
}

// voidSlot forgets what is kept of a slot. Its later changes may not have been sent, so those values could be old.
func (s *aside) voidSlot(shard, slot uint16) {
	if !s.isOpen(shard) {
		return
	}

	kept := s.shards[shard]
	if kept.void == nil {
		kept.void = map[uint16]int{}
	}
	kept.void[slot] = kept.count
}

// close yields the records of a shard that are not void, and forgets all. The shard is not open afterwards.
func (s *aside) close(shard uint16) iter.Seq[*record] {
	return func(yield func(*record) bool) {
		kept := s.shards[shard]
		if kept == nil {
			return
		}
		defer s.forget(shard)

		number := 0
		var r record
		for _, chunk := range kept.chunks {
			for data := chunk.buffer[chunk.start:]; len(data) > 0; number++ {
				data, _ = r.parse(data)
				if (number >= kept.void[r.slot]) && !yield(&r) {
					return
				}
			}
		}
	}
}

func (s *aside) forget(shard uint16) {
	kept := s.shards[shard]
	delete(s.shards, shard)
	s.room.bytes.Add(-kept.bytes)

	for _, chunk := range kept.chunks {
		if chunk.memory() <= 4*chunkBytes {
			s.room.chunks.Put(chunk)
		}
	}
}

func (s *aside) forgetAll() {
	for shard := range s.shards {
		s.forget(shard)
	}
}
