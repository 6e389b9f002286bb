package transfer

import (
	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/feature"
)

// An export may be offered to a second taker (handoff/unheard.go). Most offers go unused, because the first one is
// fetching. So the export changes hands only when the second asks for entries.

// offer lets a process take the place of one export. It is void once the slot's export is another.
type offer struct {
	of *handoff.Export
	to handoff.Export
}

// Offer implements Slots.
func (t *Transfer) Offer(slot uint16, to handoff.Export) bool {
	if !t.has(to.Peer, feature.OfferedExports) {
		return false
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	present := t.table().exported[slot].Load()
	if present == nil {
		return false
	}

	if t.offers == nil {
		t.offers = map[uint16]offer{}
	}
	t.offers[slot] = offer{of: present, to: to}

	return true
}

// takeOffer passes the export of a slot to the asker, if it was offered.
func (t *Transfer) takeOffer(slot uint16, asked handoff.Export) {
	keys := uint64(t.Keys(slot))

	t.mu.Lock()
	defer t.mu.Unlock()

	o, offered := t.offers[slot]
	if !offered || (o.to != asked) || !t.table().exported[slot].CompareAndSwap(o.of, &asked) {
		return
	}

	// The second taker needs all entries that are left, however far the first has come.
	next := new(outgoing)
	if first := t.importers[o.of.Peer].outgoing[slot]; first.loan != nil {
		next.loan = &loan{retained: first.loan.retained}
	}

	t.removeOutgoing(o.of.Peer, slot)
	t.addOutgoing(asked.Peer, slot, next, keys)
}
