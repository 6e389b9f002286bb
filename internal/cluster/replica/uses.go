package replica

import (
	"encoding/binary"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Most rounds of lists (heat.go) need no walk, because the engine names the keys that were used.

// agedKeys is about how many keys the slots of one portion have. The receiver may have to walk their copies.
const agedKeys = 8 * heatLooks

// pendingUses are the keys that the next round of one receiver has to list.
type pendingUses struct {
	uses []engine.Use
	// complete says that they are all since the last round. It is false at first.
	complete bool
}

// dealUses gives each receiver the engine's uses in its slots.
func (s *Streams) dealUses() {
	s.dealing.Lock()
	defer s.dealing.Unlock()

	uses, complete := s.eng.TakeUses(s.dealt[:0])
	s.dealt = uses
	if len(uses) == 0 {
		return
	}

	for _, t := range s.plan.Load().receivers {
		t.addUses(uses, complete)
	}
}

func (t *target) addUses(uses []engine.Use, complete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	p := &t.used
	for i := 0; i < len(uses) && p.complete; i++ {
		if t.slots[copyFills].Has(uses[i].Slot()) {
			p.uses = append(p.uses, uses[i])
		}
	}

	if !complete || len(p.uses) > t.mostUses() {
		*p = pendingUses{}
	}
}

func (t *target) mostUses() int { return 2 * t.s.eng.MostUses() / t.s.receivers() }

// listUses is listPortion for a round that has its keys in heatPass.uses.
func (t *target) listUses(w *writer) (names int) {
	h := &t.heat
	visit := func(k engine.KeyHeat) {
		if k.Heat.Used() {
			w.list(listedKey{KeyHeat: k})
		}
	}

	var aged int64
	slots := w.b.scratch[:0]
	for h.underWay() && aged < agedKeys && w.listed < heatKeys && len(w.b.list) < copyBytes {
		if len(h.ofGroup) == 0 {
			aged += h.walk.nextGroup(t.s.eng)
			for _, m := range h.walk.group {
				slots = binary.BigEndian.AppendUint16(slots, m.Slot)
				h.ofGroup = append(h.ofGroup, usesIn(h.uses, m.Slot)...)
			}
		}

		some := min(len(h.ofGroup), heatKeys)
		t.s.eng.HeatOfUses(h.ofGroup[len(h.ofGroup)-some:], visit)
		h.ofGroup = h.ofGroup[:len(h.ofGroup)-some]
	}

	if len(slots) > 0 {
		w.b.add(recordAged, 0, 0, slots)
	}
	w.b.scratch = slots

	return w.listed
}

// usesIn returns the part of sorted uses that is in a slot.
func usesIn(uses []engine.Use, slot uint16) []engine.Use {
	first, _ := slices.BinarySearch(uses, engine.FirstUse(slot))

	end := first
	for end < len(uses) && uses[end].Slot() == slot {
		end++
	}

	return uses[first:end]
}
