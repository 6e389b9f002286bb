package replica

import (
	"bytes"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Where copies have a share of the memory, a full receiver keeps those of the hottest keys. The round
// of heat.go then lists every key by name. The receiver answers which of them it lacks although they
// are hot enough, and those are copied again, at the pace of a fill.

// listedSlotKeys is up to how many keys a slot is listed in one portion.
const listedSlotKeys = 1024

// lists reports whether the receiver is told heat by lists, and with each value.
func (t *target) lists() bool { return t.s.eng.KeepsReplicas() && t.measures.Load() }

// list adds a key to the list of the Batch.
func (w *writer) list(k listedKey) {
	if w.listed < maxListed {
		w.b.list = w.b.list.append(k)
		w.listed++
	}
}

// listHeat lists the next portion of the round if that is due, and returns when to call it again.
func (t *target) listHeat(w *writer) time.Duration {
	h := &t.heat
	if !w.lists || !h.underWay() {
		return heartbeatEvery
	}

	// The round waits for the keys that were asked for, which bounds them.
	now := t.s.eng.Now()
	if now >= h.next && len(t.fill.wanted) == 0 {
		t.listPortion(w)
		h.next = now + int64(max(1000*w.listed/t.s.o.Rate, 1000*len(w.b.list)/t.s.o.Bytes))
	}

	return time.Duration(max(h.next-now, 1)) * time.Millisecond
}

func (t *target) listPortion(w *writer) {
	h := &t.heat
	list := func(k engine.KeyHeat) { w.list(listedKey{KeyHeat: k}) }

	for h.underWay() && w.listed < heatKeys && len(w.b.list) < copyBytes {
		if len(h.large) == 0 {
			slots, _ := t.nextToHeat(int64(heatKeys-w.listed), heatKeys)
			t.s.eng.EachHeat(slots, list)
			continue
		}

		next, done := t.s.eng.SomeHeat(h.large[0], h.at, list)
		h.at = next
		if done {
			h.large = h.large[1:]
			h.at = 0
		}
	}
}

// noteWants takes the numbers of the listed keys that the receiver asks for.
func (t *target) noteWants(list keyList, numbers []handoff.Range) {
	if len(numbers) == 0 || !t.lists() {
		return
	}

	wants := handoff.SetOf(numbers)
	list.each(func(number uint16, k listedKey) {
		if wants.Has(number) && len(t.fill.wanted) < maxListed {
			t.fill.wanted = append(t.fill.wanted, handoff.SlotKey{Slot: k.Slot, Key: bytes.Clone(k.Name)})
		}
	})
}

// recopy adds the next key that the receiver has asked for.
func (t *target) recopy(w *writer) {
	f := &t.fill
	k := f.wanted[0]
	f.wanted = f.wanted[1:]
	if !t.isFull(k.Slot) {
		return
	}

	if c := t.paged.bySlot[k.Slot][string(k.Key)]; c != nil && !w.has(k.Slot, k.Key) {
		if c.unfinished {
			return
		}
		c.have = engine.Cursor{}
	}

	before := w.bytes
	w.key(k.Slot, k.Key, whyWanted)
	f.keysLeft--
	f.bytesLeft -= float64(w.bytes - before)
}
