package engine

import (
	"fmt"

	"github.com/ringcache/ringcache/internal/lib/bytesize"
	"github.com/ringcache/ringcache/internal/lib/errs"
)

// Under noeviction no key may go for lack of memory, and under a volatile policy none without a deadline. So whoever
// plans to give an engine more keys or less memory first compares what those take with its room. Copies do not count:
// they give way under every policy.

// unchargedPart is the part of the memory, as a divisor, that does not count as room. The charges of entries leave
// out the free places of the index, the ends of segments and the last blocks of chains.
const unchargedPart = 8

// Protection says which keys a policy never evicts.
type Protection int

// The values of Protection.
const (
	ProtectsNone Protection = iota
	ProtectsWithoutTTL
	ProtectsAll
)

// Protects returns the protection of the present policy.
func (e *Engine) Protects() Protection {
	switch p := e.policy.Load(); {
	case p.evicts:
		return ProtectsNone
	case p.volatile:
		return ProtectsWithoutTTL
	}

	return ProtectsAll
}

// ProtectedBytes returns for each slot what the entries are charged that a protection covers, copies aside. For
// ProtectsWithoutTTL it reads all records, a segment at a time.
func (e *Engine) ProtectedBytes(p Protection) *[Slots]int64 {
	bytes := new([Slots]int64)

	switch p {
	case ProtectsAll:
		for slot := range uint16(Slots) {
			s, st := e.hold(slot)
			if !st.replica {
				bytes[slot] = st.bytes
			}
			s.unlock()
		}
	case ProtectsWithoutTTL:
		for i := range e.shards {
			for id := 0; e.shards[i].addBytesWithoutTTL(id, bytes); id++ {
				e.shards[i].mu.yield()
			}
		}
	}

	return bytes
}

// addBytesWithoutTTL counts one segment, and returns false if the shard has none with that number.
func (s *shard) addBytesWithoutTTL(id int, bytes *[Slots]int64) bool {
	s.mu.Lock()
	defer s.unlock()

	if (id >= len(s.segs)) || s.e.closed.Load() {
		return false
	}

	if g := &s.segs[id]; g.count > g.vols {
		s.eachRecord(g, 0, func(_ loc, r record) bool {
			if (s.deadline(r) == 0) && !s.slot(r.slot()).replica {
				bytes[r.slot()] += s.chargeOf(r)
			}
			return true
		})
	}

	return true
}

// RoomUnder returns how many bytes of entries fit under a memory limit, beside what is booked for other uses.
func (e *Engine) RoomUnder(limit int64) int64 {
	left := limit - min(e.outside.Load()+e.ownBooked(), limit/outsideShare)

	return left - left/unchargedPart
}

// CheckLowerLimit fails if a limit below the present one has no room for the keys that the policy never evicts.
func (e *Engine) CheckLowerLimit(limit int64) error {
	if (limit >= e.limit.Load()) || (e.Protects() == ProtectsNone) {
		return nil
	}

	var needed int64
	for _, bytes := range e.ProtectedBytes(e.Protects()) {
		needed += bytes
	}

	if room := e.RoomUnder(limit); needed > room {
		return fmt.Errorf("keys that the policy %s never evicts take %s, and a limit of %s has room for %s; "+
			"keep a higher limit, delete keys, or first set a policy that evicts",
			e.Policy(), bytesize.Format(needed), bytesize.Format(limit), bytesize.Format(room))
	}

	return nil
}

// checkLoss fails if a conversion has left out keys that the policy never evicts.
func (c *conversion) checkLoss() error {
	lost := c.e.found.NoRoom
	if c.e.Protects() == ProtectsWithoutTTL {
		lost = c.metLasting
		for i := range c.e.shards {
			lost -= c.e.shards[i].keys - c.e.shards[i].vols
		}
	}

	if (lost <= 0) || (c.e.Protects() == ProtectsNone) {
		return nil
	}

	return c.refusal(fmt.Sprintf("%d of its %d keys do not fit", lost, c.met))
}

// checkRoom stands in for checkLoss where the file lives in memory, and a conversion cannot be undone. Only the numbers
// of keys with and without a deadline are known beforehand, so it takes both kinds to be equally large.
func (c *conversion) checkRoom() error {
	var needed int64
	for i := range c.old.shards {
		s := &c.old.shards[i]

		var bytes int64
		for j := range s.slots {
			bytes += s.slots[j].bytes
		}
		if (c.e.Protects() == ProtectsWithoutTTL) && (s.keys > 0) {
			bytes = int64(float64(bytes) * float64(s.keys-s.vols) / float64(s.keys))
		}
		needed += bytes
	}

	room := c.e.RoomUnder(c.e.limit.Load())
	if (needed <= room) || (c.e.Protects() == ProtectsNone) {
		return nil
	}

	return c.refusal(fmt.Sprintf("its keys take %s, and there is room for %s", bytesize.Format(needed), bytesize.Format(room)))
}

func (c *conversion) refusal(figures string) error {
	return fmt.Errorf("%w: the warm file %s is too large for a memory limit of %s: %s, and the policy %s may not evict them; "+
		"the file is unchanged: raise the limit, set a policy that evicts, or remove the file to start empty",
		errs.ErrConfig, c.e.file.Name(), bytesize.Format(c.e.limit.Load()), figures, c.e.Policy())
}
