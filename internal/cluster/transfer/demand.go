package transfer

import (
	"cmp"
	"slices"
	"time"
)

// A request for a key that has not arrived costs its giver as much as before the move. So a giver that is short of
// CPU gets relief soonest from the slots that clients ask for most, and within each tier those go first.

// sortEvery bounds the time spent on that order.
const sortEvery = 250 * time.Millisecond

// sortByDemand orders the queues by the keys that requests have fetched since a slot's last batch. mu is held.
func (s *source) sortByDemand() {
	if time.Since(s.sorted) < sortEvery {
		return
	}
	s.sorted = time.Now()

	for _, queue := range s.queues {
		for _, w := range queue {
			w.demand += w.pulled.Swap(0) // requests go on during the sort
		}
		slices.SortStableFunc(queue, func(a, b *Window) int { return cmp.Compare(b.demand, a.demand) })
	}
}

// endsDemand tells whether a batch of slots that clients ask for should go without next, which nobody asks for. A key
// cannot be read while its batch is under way, and one large value can make that long.
func endsDemand(batch []*Window, next *Window) bool {
	return len(batch) > 0 && batch[0].demand > 0 && next.demand == 0
}
