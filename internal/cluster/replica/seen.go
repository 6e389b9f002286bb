package replica

import (
	"bytes"
	"hash/maphash"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

// seenKeys is the set of the keys in one Batch, which has copyKeys at most. A map would allocate for
// each of them. It borrows the keys until reset.
type seenKeys struct {
	seed   maphash.Seed
	places [2 * copyKeys]uint16 // a hash table of indexes into keys, plus one
	keys   []handoff.SlotKey
}

func (s *seenKeys) reset() {
	if len(s.keys) > 0 {
		clear(s.places[:])
		clear(s.keys)
		s.keys = s.keys[:0]
	}
}

// place returns the place that has a key, or else the free one that would.
func (s *seenKeys) place(slot uint16, key []byte) *uint16 {
	for i := maphash.Bytes(s.seed, key); ; i++ {
		place := &s.places[i%uint64(len(s.places))]
		if *place == 0 || (s.keys[*place-1].Slot == slot && bytes.Equal(s.keys[*place-1].Key, key)) {
			return place
		}
	}
}

func (s *seenKeys) has(slot uint16, key []byte) bool { return *s.place(slot, key) != 0 }

func (s *seenKeys) add(slot uint16, key []byte) {
	s.keys = append(s.keys, handoff.SlotKey{Slot: slot, Key: key})
	*s.place(slot, key) = uint16(len(s.keys))
}
