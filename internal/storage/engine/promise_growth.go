package engine

import (
	"math"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/keyclass"
)

// A quota is meant for the slots that a node has while all members are there. Any other slot that it holds is a
// guest, and guests bring their part of the quota along. Otherwise a class that fills two thirds of its quota would
// lose keys whenever one of three nodes is away.
//
// The number of slots says what to expect of guests. Their bytes count if they are more: hash tags put a class into
// few slots, and the keys of a member that is back stay here for a while after its slots have gone.

// Growth describes what a node holds for absent members, either as their heir or as the holder of more copies.
type Growth struct {
	// Copies says which of the two accounts of each class it is about.
	Copies bool
	// Times is the slots that the node is to hold now, divided by its usual ones.
	Times float64
	// CopiesPerKey is the slots of which it is to hold copies now, divided by those that it owns.
	CopiesPerKey float64
	// Usual tells the slots that it holds while all members are there.
	Usual func(slot uint16) bool
	// Coming tells those whose copies are about to become its own entries. It may be nil.
	Coming func(slot uint16) bool
}

// growthFactor multiplies a quota. Up to 1, as in its zero value, it changes nothing.
type growthFactor struct{ bits atomic.Uint64 }

func (f *growthFactor) load() float64       { return math.Float64frombits(f.bits.Load()) }
func (f *growthFactor) store(times float64) { f.bits.Store(math.Float64bits(times)) }

// HasKeyClasses reports whether there is any quota to grow.
func (e *Engine) HasKeyClasses() bool { return e.promises.Load() != nil }

// GrowQuotas sets the quotas for what the engine holds at this moment, and reports whether guests have any key of a class.
// The functions of g are called under the lock of a shard.
func (e *Engine) GrowQuotas(g Growth) (hasGuests bool) {
	t := e.promises.Load()
	if t == nil {
		return false
	}

	held := e.countHeld(t, g)
	wholeCluster := Slots / float64(max(held.usualSlots, 1))

	for class := range t.classes {
		// A class beyond its quota has only a part of its keys promised, and its guests get the same part.
		usualQuota := max(e.grownQuota(t, class, g.Copies, 1), 1)
		byBytes := 1 + float64(held.guests[class])/float64(max(usualQuota, held.usual[class]))
		growth := max(g.Times, min(byBytes, wholeCluster))

		if g.Copies {
			most := e.grownQuota(t, class, true, math.Inf(1))
			needed := g.CopiesPerKey * float64(t.accounts[class].own.bytes.Load())
			growth = min(growth, keyclass.GrownReplicas(float64(most), needed)/float64(usualQuota))
		}

		t.account(class, g.Copies).growth.store(growth)
		hasGuests = hasGuests || held.guests[class] > 0
	}

	return hasGuests
}

// EndGrowth gives every class its usual quotas. It takes no lock.
func (e *Engine) EndGrowth() {
	t := e.promises.Load()
	for class := 0; t != nil && class < len(t.classes); class++ {
		t.accounts[class].own.growth.store(1)
		t.accounts[class].copies.growth.store(1)
	}
}

// heldBytes divides one account of each class between the usual slots and the guests.
type heldBytes struct {
	usualSlots    int
	usual, guests [keyclass.MaxInForce]int64
}

func (e *Engine) countHeld(t *promises, g Growth) (held heldBytes) {
	for s := range e.eachShard {
		for place := range s.slots {
			slot := s.slotNumber(place)
			sums := &held.guests
			if g.Usual(slot) {
				held.usualSlots++
				sums = &held.usual
			}

			counts := s.slots[place].replica == g.Copies || (g.Coming != nil && g.Coming(slot))
			if !counts || s.book == nil {
				continue
			}
			if s.book.promises != t { // the classes are being changed
				continue
			}

			for class := range t.classes {
				sums[class] += s.book.ofSlot(place)[class]
			}
		}
	}

	return held
}

// inheritGrowth lets new classes begin with the greatest growth of the old ones. They would otherwise lose keys until
// the next GrowQuotas, just when an operator raises a quota because a member is gone. Both may be nil.
func (t *promises) inheritGrowth(old *promises) {
	if t == nil || old == nil {
		return
	}

	for _, copies := range [...]bool{false, true} {
		most := 1.0
		for class := range old.classes {
			most = max(most, old.account(class, copies).growth.load())
		}
		for class := range t.classes {
			t.account(class, copies).growth.store(most)
		}
	}
}
