package engine

import (
	"math/rand/v2"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// A paged string may be longer than MaxValue, and a chain may not. So that flattening costs no bitmap at
// a start with a lower limit, the warm file lists the flattened strings, and these then get pages again.
//
// The list follows the section, where earlier releases do not look. Its head is three words: the
// section's checksum, which tells it from leftover bytes, and its own length and checksum.
const flatListHead = 3 * 8

// flatName is the key of a flattened string, under any layout.
type flatName struct {
	db   DB
	slot uint16
	key  string
}

// findFlat calls visit under the shard's lock, if the key still has a string without pages.
func (e *Engine) findFlat(name flatName, visit func(*shard, found, record)) {
	s, _ := e.hold(name.slot)
	defer s.unlock()

	key := []byte(name.key)
	tag := e.swaps.Load().tagOf(name.db)
	h := e.hash.sum(key) ^ salt(tag)
	if l, r := s.find(name.slot, tag, h, key); l != 0 && r.typ() == TypeString && !r.paged() {
		visit(s, found{l, h}, r)
	}
}

// flatList encodes the names that are still in use, also those of earlier stops.
func (e *Engine) flatList() []byte {
	var list metaWriter
	for name := range e.flattened {
		e.findFlat(name, func(*shard, found, record) {
			list.num(uint64(name.db))
			list.num(uint64(name.slot))
			list.text([]byte(name.key))
		})
	}

	return list.b
}

// writeFlatList puts a list behind the section of h.
func (af *arenaFile) writeFlatList(h *fileHeader, list []byte) error {
	if len(list) == 0 {
		return nil
	}

	var head metaWriter
	head.word(h.Sum)
	head.word(uint64(len(list)))
	head.word(arena.SumOf(list))

	_, err := af.WriteAt(append(head.b, list...), int64(h.Place+h.Length))
	return err
}

// readFlatList returns nil if the list is missing or damaged. The entries are whole without it.
func (af *arenaFile) readFlatList(h *fileHeader) map[flatName]bool {
	place := h.Place + h.Length
	head := metaReader{b: make([]byte, flatListHead)}
	if _, err := af.ReadAt(head.b, int64(place)); err != nil || head.word() != h.Sum {
		return nil
	}

	list, err := af.section(&fileHeader{Place: place + flatListHead, Length: head.word(), Sum: head.word()})
	if err != nil {
		return nil
	}

	names := map[flatName]bool{}
	for r := (metaReader{b: list}); len(r.b) > 0; {
		name := flatName{DB(r.num(dbkey.MaxDatabases - 1)), uint16(r.num(Slots - 1)), string(r.text(maxKeyLimit))}
		if r.err != nil {
			return nil
		}
		names[name] = true
	}

	return names
}

// unflattenTooLarge gives pages to the flattened strings above MaxValue, in a file that was taken over
// as it is. Nothing else runs yet.
func (e *Engine) unflattenTooLarge() {
	entries := func() (n int64) {
		for i := range e.shards {
			n += e.shards[i].keys + e.shards[i].removed[EventExpire]
		}
		return n
	}
	before := entries()

	now := e.now()
	for name := range e.flattened {
		a := Arrival{DB: name.db, Type: TypeString, Key: []byte(name.key)}
		e.findFlat(name, func(s *shard, at found, r record) {
			if s.sizeOfValue(r) <= e.MaxValue() || len(a.Key) > e.maxKey || expired(s.deadline(r), now) {
				return
			}

			a.Value = slices.Clone(s.value(r))
			a.Deadline = s.deadline(r)
			a.Heat = s.heatOf(&s.segs[s.segOf(at.l)], r, tickOf(now))
			s.invalidate(byNode, name.slot, at, CauseTooLarge) // a full engine cannot hold both forms
		})

		if a.Value != nil {
			e.restoreInPages(name.slot, a, now)
		}
	}

	e.found.NoRoom += before - entries()
}

// restoreInPages is restore for a string that may be above MaxValue.
func (e *Engine) restoreInPages(slot uint16, a Arrival, now int64) {
	head := partHead{after: Cursor{ID: rand.Uint64() | 1}, size: uint64(len(a.Value))}

	_ = e.restoreParts(slot, a, head, now, func(add func(uint32, []byte)) error { // nothing is read, so nothing fails
		n := uint32(0)
		for page := range slices.Chunk(a.Value, stringPage) {
			add(n, page)
			n++
		}
		return nil
	})
}
