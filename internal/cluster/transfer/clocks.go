package transfer

import (
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// maxSkews bounds the members whose clocks are remembered. Each move begins with a new reading.
const maxSkews = 4096

// skews are the ms by which the clocks of other members are behind. Those that agree are left out.
type skews struct {
	mu sync.Mutex
	of map[topology.NodeID]int64
}

// NoteClock takes the time of a member's engine, which it read while that of this one was between sent and received.
// A key travels with the rest of its TTL, but the fields of a hash have deadlines, which need this.
func (t *Transfer) NoteClock(member topology.NodeID, its, sent, received int64) {
	t.offsets.localTime(member, its, sent, received)

	s := &t.skews
	s.mu.Lock()
	defer s.mu.Unlock()

	if its >= sent-collection.SkewNoise && its <= received+collection.SkewNoise {
		delete(s.of, member)
		return
	}

	if s.of == nil || len(s.of) >= maxSkews {
		s.of = map[topology.NodeID]int64{}
	}
	s.of[member] = sent - its // the least that it can be, so that no TTL grows
}

func (s *skews) redater(from topology.NodeID, typ engine.Type) engine.Redate {
	if typ != engine.TypeHash {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	return collection.Redater(collection.Hash, s.of[from])
}
