package replica

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Reads change no copy, so copies that took over would all seem unread, and be the first to be
// evicted. The owner therefore goes round its slots and sends the engine's heat map of each, as
// long as clients read. It looks at StreamOptions.Rate keys a second.

// heatKeys is how many keys make one portion. Portions are spread over time: a second's worth at
// once would hold requests and changes up for milliseconds.
const heatKeys = 256

const (
	// keysPerRead is how many keys of a round one read pays for.
	keysPerRead = 4
	// roundEvery is after how many ms a round begins that reads have not paid for, and ageEvery the
	// same for one that only ages the copies.
	roundEvery = 10_000
	ageEvery   = 60_000
	// Such rounds take at most one part in so many of the time: with few reads, and with none.
	quietRounds  = 4
	unreadRounds = 20
)

// heatPass is how far the round through the slots is. The goroutine that sends owns it.
type heatPass struct {
	taken bool        // the receiver takes heat maps
	due   bool        // slots were filled since the round began
	hits  int64       // of the engine when it began
	left  int         // slots that it has not come to yet
	next  int64       // when the next portion is due, in ms
	warm  handoff.Set // slots whose last map named a key
	began int64       // ms
	keys  int64       // of the slots that it has come to

	// For lists (recopy.go):
	large []uint16 // slots that it has come to, and that take several portions
	at    uint64   // the position in the first of them
}

func (h *heatPass) underWay() bool { return h.left > 0 || len(h.large) > 0 }

// allowHeat begins a round if there is anything to tell.
func (t *target) allowHeat() {
	h := &t.heat
	if !h.taken || h.underWay() {
		return
	}
	if hits := t.s.eng.Hits(); h.due || t.roundIsDue(hits-h.hits) {
		h.due, h.hits, h.left = false, hits, handoff.MaxSlots
		h.began = t.s.eng.Now()
		h.keys = 0
	}
}

// roundIsDue keeps the cost of rounds in proportion to the reads since the last one began. Without
// reads, lists still have to age the copies, and to use memory that has become free.
func (t *target) roundIsDue(reads int64) bool {
	h := &t.heat
	passed := t.s.eng.Now() - h.began
	takes := 1000 * h.keys / int64(t.s.o.Rate)

	switch {
	case reads != 0:
		return reads*keysPerRead >= h.keys || passed >= max(roundEvery, quietRounds*takes)
	case !t.lists():
		return false
	case t.census.lacks:
		return passed >= max(roundEvery, unreadRounds*takes)
	}

	return passed >= max(ageEvery, unreadRounds*takes)
}

// addHeat adds the next portion of the round if that is due, and returns when to call it again.
func (t *target) addHeat(w *writer) (wait time.Duration) {
	h, now, rate := &t.heat, t.s.eng.Now(), max(int64(t.s.o.Rate), 1)
	if !h.taken || h.left == 0 || w.lists {
		return heartbeatEvery
	}
	if now >= h.next {
		h.next = now + 1000*t.addHeatMaps(w, min(heatKeys, rate))/rate
	}
	return time.Duration(max(h.next-now, 1)) * time.Millisecond
}

// addHeatMaps goes on with the round for about so many keys, and returns at how many it has looked.
func (t *target) addHeatMaps(w *writer, enough int64) (looked int64) {
	h := &t.heat
	for looked < enough && h.left > 0 && w.room() && w.b.Len() < MaxRecords {
		maps, keys := t.nextToHeat(enough-looked, MaxRecords-w.b.Len())
		looked += keys
		t.s.eng.FillHeatMaps(maps)
		for _, m := range maps {
			if len(m.Entries) > 0 || h.warm.Has(m.Slot) {
				w.b.add(recordHeat, m.Slot, 0, m.Entries)
				w.bytes += len(m.Entries) + changeCost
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

// nextToHeat returns empty maps for the next slots of the round, which goes shard by shard, and how
// many keys those have. It stops at the end of a shard, or at enough keys or slots. A slot of more
// than maxSort keys is passed over: the changes behind its map would wait too long. For lists,
// large slots are set aside instead.
func (t *target) nextToHeat(enoughKeys int64, mostSlots int) (maps []engine.HeatMap, keys int64) {
	h, shards := &t.heat, t.s.eng.Shards()
	each := handoff.MaxSlots / shards
	maps = make([]engine.HeatMap, 0, min(each, mostSlots))
	for more := true; more && keys < enoughKeys && len(maps) < mostSlots; more = h.left%each != 0 {
		place := handoff.MaxSlots - h.left
		h.left--
		slot := uint16(place%each*shards + place/each)
		if !t.s.eng.Serving(slot) || !t.isFull(slot) {
			continue
		}
		n := t.s.eng.SlotStats(slot).Keys
		h.keys += n
		if n > listedSlotKeys && t.lists() {
			h.large = append(h.large, slot)
		} else if n > 0 && n <= maxSort {
			maps, keys = append(maps, engine.HeatMap{Slot: slot}), keys+n
		}
	}
	return maps, keys
}

func (t *target) isFull(slot uint16) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.slots[slot] == copyFull
}
