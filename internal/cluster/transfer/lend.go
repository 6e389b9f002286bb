package transfer

import (
	"hash/maphash"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

// Entries that are lent stay here when they are sent. The next owner displaces only colder entries
// for them, and says afterwards whether it has stored them all. So a full cache survives a restart;
// package handoff decides who lends.
//
// Giving needs no bookkeeping, because what was sent is gone. A loan has to remember how far it is.

// Lend implements Slots.
func (t *Transfer) Lend(slot uint16, c handoff.Export) { t.beginExport(slot, c, new(loan)) }

// loan is how far the entries of one slot have been sent. One RC.TAKEMANY at a time uses it.
type loan struct {
	begun bool     // the hottest were sent
	at    uint64   // where the walk over the slot goes on
	ended bool     // that walk
	keys  [][]byte // that it has met, and that were not sent yet
	sent  int64

	retained bool     // the entries are a reserve: reserve.go
	hottest  []uint64 // of a reserve, hashes of the keys that were sent before the walk
}

// loanOf returns nil for a slot whose entries are given.
func (t *Transfer) loanOf(slot uint16, to handoff.Peer) *loan {
	t.mu.Lock()
	defer t.mu.Unlock()
	if g := t.importers[to]; g != nil && g.outgoing[slot] != nil {
		return g.outgoing[slot].loan
	}
	return nil
}

// chooseBatch returns the keys of a slot to send next, and whether they are the last. arriving
// says that this node is still importing the slot itself.
func (t *Transfer) chooseBatch(slot uint16, l *loan, b *budget, arriving bool) (keys [][]byte, all bool) {
	most := min(b.keys, b.each)
	switch {
	case l == nil:
		return t.choose(slot, most, b.bytes, b.hottest)
	case arriving: // entries could slip in behind the walk
		return nil, false
	case !l.begun && b.hottest:
		l.begun = true
		return t.choose(slot, most, b.bytes, true)
	}
	l.begun = true
	for !l.ended && len(l.keys) < most {
		l.at, l.ended = t.eng.SlotKeys(slot, l.at, most, func(key []byte) {
			if !slices.Contains(l.hottest, maphash.Bytes(t.seed, key)) {
				l.keys = append(l.keys, slices.Clone(key))
			}
		})
	}
	return l.keys[:min(len(l.keys), most)], l.ended && len(l.keys) <= most
}

// advance notes that so many of the chosen keys were sent, and returns how many the walk has sent.
func (l *loan) advance(sent int) int64 {
	if l == nil {
		return 0
	}
	sent = min(sent, len(l.keys)) // the hottest are no part of the walk
	l.keys, l.sent = l.keys[sent:], l.sent+int64(sent)
	return l.sent
}
