package custom

import "sync/atomic"

// The part of a node's own entries, as a divisor, that an Allowance gives up. Copies that make room cost
// keys too: a hot entry without one has to move in the next restart, and displaces a cold one.
const (
	allowedPart      = 40
	partBesideCopies = 128
)

// Allowance bounds what a node evicts for the protected entries of members that restart. Those entries go back
// soon and leave a hole, while the evicted ones are gone for good. The zero value has spent nothing.
//
// The bound is on the hole, so a rolling restart costs no more than a single one, however many nodes there are.
type Allowance struct {
	spent atomic.Int64 // bytes, never negative
}

// Left reports whether more may be evicted from a node whose own entries may take so many bytes.
// keepsCopies says that the node has a share for copies, which makes room first.
func (a *Allowance) Left(memory int64, keepsCopies bool) bool {
	if keepsCopies {
		return a.spent.Load() < memory/partBesideCopies
	}

	return a.spent.Load() < memory/allowedPart
}

// Spend counts bytes that were evicted.
func (a *Allowance) Spend(bytes int64) { a.spent.Add(bytes) }

// Repay counts the bytes of a client's new entry. Without the hole, a full node would have evicted as many for it.
func (a *Allowance) Repay(bytes int64) {
	for spent := a.spent.Load(); spent > 0; spent = a.spent.Load() {
		if a.spent.CompareAndSwap(spent, max(spent-bytes, 0)) {
			return
		}
	}
}
