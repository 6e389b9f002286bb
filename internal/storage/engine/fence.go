package engine

import "sync/atomic"

// A fence lets values in from a cache outside the cluster, unless a client has changed their keys
// here since it was opened. It uses the filter of import windows but is independent of them, so a
// slot can have both. Eviction and expiry are no changes: an evicted key may be offered again.
type fence struct {
	e       *Engine
	id      uint64
	filters []window // by the place of a slot in its shard; max is 0 where the fence has ended
	open    int      // filters that have not ended
}

// A shard's present fence stays in use while the next one waits for writes under way to end.
type fences [2]fence

const (
	presentFence = iota
	nextFence
)

// offerCounts are shared by all shards.
type offerCounts struct{ stored, refused, skipped, bytes, filterBytes atomic.Int64 }

// OfferStats counts the calls of Txn.Offer.
type OfferStats struct {
	Stored, Refused, Skipped int64
	Bytes                    int64 // of the keys and values that were stored
}

// Offers returns the counts since the start.
func (e *Engine) Offers() OfferStats {
	o := &e.offers
	return OfferStats{o.stored.Load(), o.refused.Load(), o.skipped.Load(), o.bytes.Load()}
}

// SkipOffers counts keys that an importer could not offer.
func (e *Engine) SkipOffers(n int64) { e.offers.skipped.Add(n) }

// OpenFence starts the next fence in all slots that are served. It ends in a slot that is given up
// or flushed, or whose filter is full. Its filters are bounded like those of import windows.
func (e *Engine) OpenFence(id uint64) {
	e.withFences(func(s *shard) {
		s.fences[nextFence].drop()
		f := fence{e: e, id: id, filters: make([]window, len(s.slots))}
		for i := range f.filters {
			if s.served(i) {
				f.filters[i].max = MaxWindowKeys
				f.open++
			}
		}
		s.fences[nextFence] = f
	})
}

// AdoptFence makes fence id the present one, and ends the one before. It returns false if id
// is not the next fence.
func (e *Engine) AdoptFence(id uint64) (adopted bool) {
	e.withFences(func(s *shard) {
		adopted = s.fences[nextFence].id == id
		if adopted {
			s.fences[presentFence].drop()
			s.fences = fences{presentFence: s.fences[nextFence]}
		}
	})
	return adopted
}

// CloseFences ends both fences.
func (e *Engine) CloseFences() {
	e.withFences(func(s *shard) {
		s.fences[presentFence].drop()
		s.fences[nextFence].drop()
	})
}

// FencedSlots counts the slots in which the present fence has not ended.
func (e *Engine) FencedSlots() (n int) {
	e.withFences(func(s *shard) { n += s.fences[presentFence].open })
	return n
}

func (e *Engine) withFences(fn func(*shard)) {
	for s := range e.eachShard {
		fn(s)
		s.fenced = s.fences[presentFence].open+s.fences[nextFence].open > 0
	}
}

func (f *fence) openAt(i int) bool { return f.open > 0 && f.filters[i].max != 0 }

func (f *fence) end(i int) {
	if f.openAt(i) {
		f.e.offers.filterBytes.Add(-8 * int64(len(f.filters[i].sets)))
		f.filters[i] = window{}
		f.open--
	}
}

func (f *fence) drop() {
	for i := range f.filters {
		f.end(i)
	}
	*f = fence{}
}

// endFences ends both fences in slot i of the shard.
func (both *fences) endFences(i int) {
	both[presentFence].end(i)
	both[nextFence].end(i)
}

// fenceOff records a client's change of a key.
func (both *fences) fenceOff(i int, h uint64) {
	for which := range both {
		if f := &both[which]; f.openAt(i) {
			ok, grown := f.filters[i].add(h)
			if !ok || grown != 0 && f.e.offers.filterBytes.Add(int64(grown)) > f.e.maxWindowBytes() {
				f.end(i)
			}
		}
	}
}

// Offer stores a value if fence id is open in the slot, and key is absent and was not changed by a
// client since the fence was opened. id may also be the ticket that holds key with LatchMove; then
// key only has to be absent. The errors are those of Set; the result means nothing then.
func (t *Txn) Offer(id uint64, key []byte, typ Type, value []byte, deadline int64) (AddResult, error) {
	t.turn(key)
	result, err := t.offer(id, key, typ, value, deadline)
	t.s.e.offers.count(result, err == nil, len(key)+len(value))
	return result, err
}

// OfferBy is Offer for a value of so many bytes that store writes, and reports whether it could.
// store gets the key as Absent gives it. What it writes through that is no change of a client.
func (t *Txn) OfferBy(id uint64, key []byte, size int, deadline int64, store func(to Pages) bool) (result AddResult, ok bool) {
	t.turn(key)
	s := t.s
	result, ok = t.admits(id, key), true
	if result == Added {
		ok = store(Pages{t: t, key: key, db: t.db, deadline: deadline, origin: byNode})
		if !t.Has(key) {
			result = Expired
		}
	}
	s.e.offers.count(result, ok, len(key)+size)
	return result, ok
}

func (o *offerCounts) count(result AddResult, ok bool, bytes int) {
	switch {
	case !ok || result == Expired:
		o.skipped.Add(1)
	case result == Added:
		o.stored.Add(1)
		o.bytes.Add(int64(bytes))
	default:
		o.refused.Add(1)
	}
}

// admits returns Added if a value may be offered for a key, and otherwise why not.
func (t *Txn) admits(id uint64, key []byte) AddResult {
	t.check()
	s, i := t.s, t.s.e.place(t.slot)
	f := &s.fences[presentFence]
	if f.id != id {
		f = &s.fences[nextFence] // other members may have adopted it already
	}
	latched := t.mayMove(key, id)
	if !latched && (f.id != id || !f.openAt(i)) {
		return WindowClosed
	}
	defer t.mutated()
	m := t.mutation(byNode, EventWrite, key)
	if old, _ := s.before(&m); old != 0 || !latched && f.filters[i].refuses(m.db, m.h, key) {
		return Touched
	}
	return Added
}

func (t *Txn) offer(id uint64, key []byte, typ Type, value []byte, deadline int64) (AddResult, error) {
	result := t.admits(id, key)
	if result == WindowClosed {
		return result, nil
	}
	w, err := t.foreignCopyOf(key, typ, value, deadline)
	switch {
	case err != nil || result == Touched:
		return Touched, err
	case w.lapses():
		return Expired, nil
	}
	defer t.mutated()
	return Added, t.s.store(&w, 0)
}
