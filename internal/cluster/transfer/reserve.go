package transfer

import (
	"hash/maphash"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

// A giver that is to keep the copies of a slot retains its entries as a reserve (handoff/reserve.go).

// Retain implements Slots.
func (t *Transfer) Retain(slot uint16, c handoff.Export) {
	t.eng.SetReserve(slot, true)
	t.beginExport(slot, c, &loan{retained: true})
}

// isReserve tells whether the entries of l, which may be nil, stay as copies.
func (l *loan) isReserve() bool { return l != nil && l.retained }

// sentFromReserve follows a batch with some keys of a slot. The walk leaves out the hottest, which came before it:
// they would be paced twice, and a refill would take longer than a move.
func (t *Transfer) sentFromReserve(l *loan, keys [][]byte) {
	if l.at != 0 || l.ended {
		return
	}
	for _, key := range keys {
		l.hottest = append(l.hottest, maphash.Bytes(t.seed, key))
	}
	l.sent += int64(len(keys))
}

// origin is where all entries of a served slot have come from.
type origin struct {
	giver  handoff.Peer
	opened int64 // ms
}

// noteOrigin follows the beginning of an import. mu is held.
func (t *Transfer) noteOrigin(w *Window) {
	delete(t.origins, w.slot)
	if !t.o.Replicated || !w.Sole || w.Lent || !w.Filter.IsZero() {
		return
	}

	if t.origins == nil {
		t.origins = map[uint16]origin{}
	}
	t.origins[w.slot] = origin{giver: w.From.Peer, opened: w.opened}
}

func (t *Transfer) originOf(slot uint16) origin {
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.origins[slot]
}

// ForgetOrigin says that what the giver of a slot has kept is of no more use as its copies.
func (t *Transfer) ForgetOrigin(slot uint16) {
	t.mu.Lock()
	defer t.mu.Unlock()

	delete(t.origins, slot)
}

// TakenFrom tells whether a slot holds nothing but the entries of a giver and what clients have made of them,
// and whether all of those have arrived.
func (t *Transfer) TakenFrom(slot uint16, giver handoff.Peer) (taken, complete bool) {
	return t.originOf(slot).giver == giver, t.Window(slot) == nil
}

// ChangedSinceTaken returns the fingerprints of the keys that clients have changed since a slot was taken.
// known is false if the change log cannot tell.
func (t *Transfer) ChangedSinceTaken(slot uint16) (fingerprints []uint32, known bool) {
	opened := t.originOf(slot).opened
	log := t.eng.Changes(slot, false)

	// Changes are listed during an import, but one may be over within its first millisecond.
	unlisted := log.Unlisted > opened || (log.Unlisted == opened && t.Window(slot) == nil)
	if unlisted || max(log.LastFlush(), log.LastPurge()) >= opened {
		return nil, false
	}

	for _, c := range log.Keys {
		if c.At >= opened {
			fingerprints = append(fingerprints, c.Fingerprint)
		}
	}

	return fingerprints, true
}
