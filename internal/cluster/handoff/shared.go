package handoff

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// neighbours is how many slots before its own are searched for a history to share.
const neighbours = 64

// sharedHistory returns the history of a neighbouring slot if that equals h, and else h. Slots that move together
// have the same past. A copy for each would take megabytes, for which a full node evicts. A history is never
// changed in place, so sharing one is safe.
func (b *Barrier) sharedHistory(slot uint16, h *reconcile.History) *reconcile.History {
	if h == nil {
		return nil
	}

	for _, other := range slices.Backward(b.history[max(int(slot)-neighbours, 0):slot]) {
		if other != nil && h.Equal(other) {
			return other
		}
	}

	return h
}
