package replica

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Reads change no copy. So a full receiver would not know which copies to keep, and those that take over
// would be the first to be evicted. The owner therefore goes round its slots and tells their heat.
//
// Where copies have a share of the memory, a round lists by name the keys that were used since the one
// before. The receiver answers which of them it lacks although they are hot enough, and those are copied
// again. Elsewhere the round sends the engine's heat map of each slot.
//
// All receivers share one budget, and one with much room is told nothing.

const (
	// heatKeys and heatLooks bound the keys that one portion of a round names, and that it looks at.
	// Portions are spread over time: a second's worth at once would hold changes up for milliseconds.
	heatKeys  = 256
	heatLooks = 8192
	// looksPerName is how many keys a round may pass over in the place of naming one.
	looksPerName = 6
	// maxMapped is up to how many keys a slot has a heat map: changes would wait too long behind a larger one.
	maxMapped = 1 << 14

	// keysPerRead is how many keys of a round one read pays for.
	keysPerRead = 4
	// roundEvery is after how many ms a round begins that reads have not paid for, and ageEvery the
	// same for one that only ages the copies.
	roundEvery = 10_000
	ageEvery   = 60_000
	// Such rounds take at most one part in so many of the time: with few reads, and with none.
	quietRounds  = 12
	unreadRounds = 40
)

// heatPass is how far the round through the slots is. The goroutine that sends owns it.
type heatPass struct {
	walk   slotWalk
	wanted wantedKeys
	warm   handoff.Set // slots whose last map named a key

	taken bool  // the receiver takes heat maps
	due   bool  // it has copies that came without their heat
	hits  int64 // of the engine when it began
	keys  int64 // that it has looked at

	// In ms:
	began, ended int64
	since        int64 // when the round before began; 0: the receiver may not know any heat
	next         int64 // when the next portion is due
}

// lists reports whether the receiver is told heat by lists, and with each value.
func (t *target) lists() bool { return t.s.eng.KeepsReplicas() && t.measures.Load() }

// allowHeat begins a round if there is anything to tell.
func (t *target) allowHeat() {
	h := &t.heat
	if !h.taken || h.walk.underWay() || (t.appetite.Roomy && !t.hasRoomAgain()) {
		return
	}

	hits := t.s.eng.Hits()
	now := t.s.eng.Now()
	if !h.due && !t.roundIsDue(hits-h.hits, now) {
		return
	}

	t.mu.Lock()
	h.walk.todo = t.slots[copyFills]
	t.mu.Unlock()

	h.since = h.began
	if h.due {
		h.since = 0
	}

	h.due = false
	h.hits = hits
	h.began = now
	h.keys = 0
}

// hasRoomAgain tells whether the receiver lacks keys that it could hold by now.
func (t *target) hasRoomAgain() bool {
	return t.census.lacks && t.lists() && t.appetite.Spare && !t.refill.underWay()
}

// roundIsDue keeps the cost of rounds in proportion to the node's reads since the last one began. Without
// reads, lists still have to age the copies, and to use memory that has become free.
func (t *target) roundIsDue(reads, now int64) bool {
	h := &t.heat
	passed := now - h.began
	took := h.ended - h.began

	switch {
	case reads != 0:
		paid := reads*keysPerRead >= h.keys*int64(t.s.receivers())
		return paid || passed >= max(roundEvery, quietRounds*took)
	case !t.lists():
		return false
	case t.census.lacks:
		return passed >= max(roundEvery, unreadRounds*took)
	}

	return passed >= max(ageEvery, unreadRounds*took)
}

// addHeat adds the next portion of the round if that is due, and returns when to call it again.
func (t *target) addHeat(w *writer) time.Duration {
	h := &t.heat
	if !h.walk.underWay() {
		return nothingDue
	}

	// The round waits for the keys that were asked for, which bounds them.
	now := w.b.Sent
	if now >= h.next && !h.wanted.any() {
		var names int
		if t.lists() {
			names = t.listPortion(w)
		} else {
			names = t.addHeatMaps(w)
		}

		o := &t.s.o
		share := 1000 * t.s.receivers()
		h.next = now + int64(max(share*names/o.Rate, share*len(w.b.list)/o.Bytes))
		h.ended = h.next
	}

	return time.Duration(max(h.next-now, 1)) * time.Millisecond
}

// listPortion goes on with a round of lists, and returns what that has cost, in names.
func (t *target) listPortion(w *writer) (names int) {
	h := &t.heat

	// An earlier release ages no copy by itself, and has to hear of them all.
	all := !t.steady.Load() || t.hasRoomAgain()

	// Times of access are whole seconds of a coarse clock.
	recent := uint32(min((w.b.Sent-h.since)/1000+2, math.MaxUint16))
	visit := func(k engine.KeyHeat) {
		if all || (k.Heat.Used() && k.Heat.Idle() <= recent) {
			w.list(listedKey{KeyHeat: k})
		}
	}

	looked := 0
	slots := w.b.scratch[:0]
	for h.walk.underWay() && looked < heatLooks && w.listed < heatKeys && len(w.b.list) < copyBytes {
		goesOn := h.walk.large
		keys := h.walk.step(t.s.eng, visit)
		looked += keys
		if goesOn || (keys == 0 && !h.walk.large) {
			continue
		}

		for _, m := range h.walk.group {
			slots = binary.BigEndian.AppendUint16(slots, m.Slot)
		}
	}

	if len(slots) > 0 && !all {
		w.b.add(recordAged, 0, 0, slots)
	}
	w.b.scratch = slots
	h.keys += int64(looked)

	return max(w.listed, looked/looksPerName)
}

// addHeatMaps goes on with a round of maps, and returns at how many keys it has looked.
func (t *target) addHeatMaps(w *writer) (looked int) {
	h := &t.heat
	for h.walk.underWay() && looked < heatKeys && w.room() && w.b.Len()+stepSlots < MaxRecords-slotlessRecords {
		keys := h.walk.nextGroup(t.s.eng)
		h.keys += keys
		if keys == 0 || keys > maxMapped {
			continue
		}

		looked += int(keys)
		t.s.eng.FillHeatMaps(h.walk.group)
		for _, m := range h.walk.group {
			if (len(m.Entries) > 0 || h.warm.Has(m.Slot)) && t.state(m.Slot) >= copyFills {
				w.b.add(recordHeat, m.Slot, 0, m.Entries)
				w.n++
			}

			if len(m.Entries) > 0 {
				h.warm.Add(m.Slot)
			} else {
				h.warm.Remove(m.Slot)
			}
		}
	}

	return looked
}

// takeAged carries out a recordAged.
func (v *Receiver) takeAged(a *arrival, r *record) {
	slots := make([]engine.HeatMap, 0, len(r.key)/2)
	for number := range slices.Chunk(r.key, 2) {
		if slot := binary.BigEndian.Uint16(number) % handoff.MaxSlots; a.writing.Holds(slot) {
			slots = append(slots, engine.HeatMap{Slot: slot})
		}
	}

	v.eng.AgeReplicas(slots)
}
