package replica

import (
	"math/bits"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// stepKeys and stepSlots are about how much one step of a walk takes.
const (
	stepKeys  = 512
	stepSlots = 128
)

// slotCount is a set of slots that knows its size, which the streams ask for with every Batch.
type slotCount struct {
	handoff.Set
	n int
}

func (s *slotCount) add(slot uint16) {
	if !s.Has(slot) {
		s.Add(slot)
		s.n++
	}
}

func (s *slotCount) remove(slot uint16) {
	if s.Has(slot) {
		s.Remove(slot)
		s.n--
	}
}

// slotWalk goes through the keys of some slots in short steps. It takes them shard by shard, because the
// small slots of a shard share pages of the index, which are then read once.
type slotWalk struct {
	todo  slotCount
	place int // in that order; it goes round, so a slot that is added again waits for the others

	group []engine.HeatMap // the slots of the latest step
	large bool             // that is one slot, and it takes more steps
	at    uint64           // the position in it
	seen  int64            // of its keys
}

func (w *slotWalk) underWay() bool { return w.todo.n > 0 || w.large }

// has tells whether the walk has yet to finish a slot.
func (w *slotWalk) has(slot uint16) bool {
	return w.todo.Has(slot) || (w.large && w.group[0].Slot == slot)
}

// nextGroup moves on to the next small slots, or to one large one, and returns how many keys they have.
func (w *slotWalk) nextGroup(e *engine.Engine) (keys int64) {
	shards := e.Shards()
	each := handoff.MaxSlots / shards
	shift := bits.TrailingZeros(uint(each)) // it is a power of two, and dividing would cost more than all else
	w.group = w.group[:0]

	for ; w.todo.n > 0 && keys < stepKeys && len(w.group) < stepSlots; w.place = (w.place + 1) % handoff.MaxSlots {
		slot := uint16((w.place&(each-1))*shards + (w.place >> shift))
		if !w.todo.Has(slot) {
			continue
		}

		more := e.SlotStats(slot).Keys
		if more > stepKeys && len(w.group) > 0 {
			break
		}

		w.todo.remove(slot)
		w.group = append(w.group, engine.HeatMap{Slot: slot})
		keys += more
	}

	return keys
}

// step calls visit for the next keys, under the lock of their shard, and returns how many they were.
// Unless large is set afterwards, the slots of group are finished.
func (w *slotWalk) step(e *engine.Engine, visit func(engine.KeyHeat)) (keys int) {
	if !w.large {
		all := w.nextGroup(e)
		if all == 0 {
			return 0
		}
		if len(w.group) > 1 || all <= stepKeys {
			e.EachHeat(w.group, visit)
			return int(all)
		}

		w.at = 0
		w.seen = 0
	}

	next, done := e.SomeHeat(w.group[0].Slot, w.at, func(k engine.KeyHeat) {
		keys++
		visit(k)
	})
	w.at = next
	w.large = !done
	w.seen += int64(keys)

	return keys
}
