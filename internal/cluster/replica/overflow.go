package replica

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Writers never wait for a receiver, so its queue can overflow. That must cost only the keys that have
// changed, and must leave no old value there. The stream gives way in steps:
//
//  1. New keys are left out first. The receiver has no value of theirs that could be old.
//  2. Of other keys only a fingerprint is kept. Those go ahead of the queue, and the receiver removes the keys.
//  3. When fingerprints take too much memory, those of a slot become a bitmap, which hits some unchanged keys too.
//
// After each of them the slot is refilled with what the receiver lacks (refill.go).

const (
	// How full a queue is, in eighths, when it takes no new keys, no other values, no new deadlines, and not even flushes.
	crowded  = 7
	full     = 8
	brimful  = 10
	overfull = 12

	// The fingerprints for all receivers take this part of the memory, as a divisor, or minOutdatedBytes.
	outdatedPart     = 128
	minOutdatedBytes = 8 << 20
	maxOutdatedBytes = 256 << 20

	// outdatedWalk bounds the entries through which a receiver has to look for one Batch.
	outdatedWalk = 256 << 10
)

// overflow is what a receiver has missed. target.mu guards it.
type overflow struct {
	keys  map[uint16]*outdatedKeys // that have yet to be sent
	turn  []uint16                 // their slots, the oldest first
	sent  map[uint16]*outdatedKeys // in the Batch that is under way
	slots handoff.Set              // with any change that was left out, until they are refilled

	// For the lag, until all keys have been acknowledged:
	changes uint64
	since   int64 // ms
}

// outdatedKeys are the keys of one slot that the receiver has to remove. Should it take over before that,
// only copies of the changed ones are wrong: missed.go.
type outdatedKeys struct{ changed, sameValue reconcile.KeySet }

func (k *outdatedKeys) bytes() int64 { return int64(k.changed.Bytes() + k.sameValue.Bytes()) }

// pending tells whether the receiver may have old values that the queue does not name.
func (o *overflow) pending() bool { return len(o.turn)+len(o.sent) > 0 }

// pendingSlots returns where it may have them.
func (o *overflow) pendingSlots() (slots handoff.Set) {
	for _, slot := range slices.AppendSeq(slices.Clip(o.turn), maps.Keys(o.sent)) {
		slots.Add(slot)
	}

	return slots
}

// hasRoom tells whether the queue takes a change. mu is held.
func (t *target) hasRoom(c *change) bool {
	switch {
	case !t.steady.Load():
		return !t.queue.exceeds(full)
	case c.kind != recordSet:
		return !t.queue.exceeds(overfull)
	case c.renewal: // a login must not lose its copy for being used during somebody's burst
		return !t.queue.exceeds(brimful)
	case c.created:
		return !t.queue.exceeds(crowded)
	}

	return !t.queue.exceeds(full)
}

// leaveOut deals with a change for which the queue has no room. mu is held.
func (t *target) leaveOut(c *change) {
	t.s.lost.Add(1)

	// A receiver of an earlier release can only be told to drop the whole slot.
	if !t.steady.Load() || c.kind != recordSet {
		t.resyncLocked(c.slot)
		t.s.missed.add(t, c, unsent)
		return
	}

	t.owe(c.slot)
	if !c.created {
		t.noteOutdated(c)
	}
}

// owe notes that the receiver lacks some keys of a slot. mu is held.
func (t *target) owe(slot uint16) {
	t.overflow.slots.Add(slot)
	if t.slots[copyFull].Has(slot) {
		t.set(slot, copyMends)
	}
	if t.slots[copyFills].Has(slot) {
		t.owed.add(slot)
	}
}

// noteOutdated runs under mu.
func (t *target) noteOutdated(c *change) {
	o := &t.overflow
	if !o.pending() {
		o.keys = map[uint16]*outdatedKeys{}
		o.sent = map[uint16]*outdatedKeys{}
		o.since = c.at
	}
	o.changes++

	keys := o.keys[c.slot]
	if keys == nil {
		keys = new(outdatedKeys)
		o.keys[c.slot] = keys
		o.turn = append(o.turn, c.slot)
	}

	set := &keys.changed
	if c.sameValue {
		set = &keys.sameValue
	}

	before := set.Bytes()
	set.Add(engine.Fingerprint(c.key), t.s.outdatedBytes.Load() < t.s.mostOutdatedBytes())
	if grown := set.Bytes() - before; grown > 0 {
		t.s.outdatedBytes.Add(int64(grown))
	}
}

func (s *Streams) mostOutdatedBytes() int64 {
	return min(max(s.eng.Ceiling()/outdatedPart, minOutdatedBytes), maxOutdatedBytes)
}

// takeOutdated returns the keys of the slot whose turn it is; nil if there is none. mu is held.
func (t *target) takeOutdated() (slot uint16, keys *outdatedKeys) {
	o := &t.overflow
	if len(o.turn) == 0 {
		return 0, nil
	}

	slot = o.turn[0]
	keys = o.keys[slot]
	o.turn = o.turn[1:]
	delete(o.keys, slot)
	t.s.outdatedBytes.Add(-keys.bytes())

	// From here on the sets are only read, also without the lock.
	keys.changed.Sort()
	keys.sameValue.Sort()
	sent := keys
	if earlier := o.sent[slot]; earlier != nil {
		sent = &outdatedKeys{changed: earlier.changed.Clone()}
		sent.changed.AddAll(keys.changed, true)
	}
	o.sent[slot] = sent

	return slot, keys
}

// addOutdated tells the receiver which keys to remove.
func (t *target) addOutdated(w *writer) {
	// Half of the Batch is left to the queue, which would otherwise overflow for ever.
	for walk := int64(0); walk < outdatedWalk && w.b.size() < w.mostBytes/2; {
		t.mu.Lock()
		slot, keys := t.takeOutdated()
		fed := keys != nil && t.slots[copyFills].Has(slot)
		if fed {
			t.owe(slot) // again, since values that were sent meanwhile will go too
		}
		t.mu.Unlock()

		if keys == nil {
			return
		}
		w.needsAnswer = true
		if !fed {
			continue
		}

		// A reserve may have entries that exist nowhere else yet, and a bitmap would hit some of them.
		coarse := keys.changed.Coarse || keys.sameValue.Coarse
		if coarse && t.claims.slots.Has(slot) && t.s.o.Origins.Importing(slot) {
			t.s.o.Origins.ForgetOrigin(slot, t.peer)
			t.resync(slot)
			continue
		}

		for _, set := range [...]*reconcile.KeySet{&keys.changed, &keys.sameValue} {
			if len(set.Words) > 0 {
				w.outdated(slot, set)
				walk += max(t.s.eng.SlotStats(slot).Keys, outdatedWalk/MaxRecords)
			}
		}
	}
}

// outdated adds a recordOutdated.
func (w *writer) outdated(slot uint16, keys *reconcile.KeySet) {
	for name, c := range w.t.paged.bySlot[slot] {
		if keys.Has(engine.Fingerprint([]byte(name))) {
			w.t.paged.forget(c)
		}
	}

	form := int64(outdatedList)
	if keys.Coarse {
		form = outdatedBitmap
	}
	w.b.add(recordOutdated, slot, form, appendFingerprints(nil, keys.Words))
}

// acknowledge follows the answer to a Batch.
func (o *overflow) acknowledge() {
	clear(o.sent)
	if o.keys != nil && !o.pending() {
		*o = overflow{slots: o.slots}
	}
}

// forgetOverflow is for a stream that ends. mu is held.
func (t *target) forgetOverflow() {
	for len(t.overflow.turn) > 0 {
		t.takeOutdated()
	}

	t.overflow.acknowledge()
}

// removeOutdated carries out a recordOutdated.
func (v *Receiver) removeOutdated(r *record) {
	keys := parseOutdated(r)
	v.eng.RemoveIf(r.slot, handoff.Redundant.Cause(), func(_ engine.DB, _ []byte, fingerprint uint32) bool {
		return keys.Has(fingerprint)
	})
}

func appendFingerprints(data []byte, fingerprints []uint32) []byte {
	for _, fingerprint := range fingerprints {
		data = binary.BigEndian.AppendUint32(data, fingerprint)
	}

	return data
}

// parseOutdated reads a recordOutdated.
func parseOutdated(r *record) reconcile.KeySet {
	keys := reconcile.KeySet{Words: make([]uint32, 0, len(r.key)/fingerprintBytes)}
	for word := range slices.Chunk(r.key, fingerprintBytes) {
		keys.Words = append(keys.Words, binary.BigEndian.Uint32(word))
	}

	keys.Coarse = r.ttl == outdatedBitmap && len(keys.Words) > 0
	keys.Sort()

	return keys
}
