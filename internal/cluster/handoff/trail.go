package handoff

import (
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// If a slot has two holders, either may be the further one when its owner dies. So each remembers the keys of
// the latest changes that it has got, and gives them to the next owner as a reconcile.Trail.

const (
	// A node remembers one change for so many bytes of its memory limit, within two bounds.
	memoryPerStep = 8 << 10
	minSteps      = 8 << 10
	maxSteps      = 128 << 10

	stepBytes = 16 // of a trailStep, and of a trailHead
)

// Trails has those of all slots, in one ring. It is safe for concurrent use, and takes no memory until a trail begins.
type Trails struct {
	bytes atomic.Int64

	mu    sync.Mutex
	heads []trailHead // by slot
	ring  []trailStep
	count uint64 // of all steps so far, which numbers them from 1
}

// trailHead is the end of one slot's trail.
type trailHead struct {
	stamp  changes.Stamp // of the latest change, or of the beginning; 0: the slot has no trail
	newest uint64        // the number of that change; 0: there is none
}

// trailStep is one change. It has the stamp of the change before it, which becomes the floor when that is overwritten.
type trailStep struct {
	fingerprint uint32
	back        uint32 // to the slot's step before; 0: the ring has none
	before      changes.Stamp
}

// Trails returns what the copies have got lately.
func (c *Copies) Trails() *Trails { return &c.trails }

// Bytes is the memory that the trails take.
func (t *Trails) Bytes() int64 { return t.bytes.Load() }

// Begin says that a slot's changes up to a stamp cannot be named; with 0, it gets no trail. memory is the node's limit.
func (t *Trails) Begin(slot uint16, floor changes.Stamp, memory int64) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if (t.ring == nil) && (floor != 0) {
		t.heads = make([]trailHead, MaxSlots)
		t.ring = make([]trailStep, min(max(memory/memoryPerStep, minSteps), maxSteps))
		t.bytes.Store(int64(len(t.heads)+len(t.ring)) * stepBytes)
	}

	if t.ring != nil {
		t.heads[slot] = trailHead{stamp: floor}
	}
}

// Add notes a change whose stamp is no higher than the given one; with 0, the slot's trail ends. Bytes must not be 0.
func (t *Trails) Add(slot uint16, fingerprint uint32, stamp changes.Stamp) {
	t.mu.Lock()
	defer t.mu.Unlock()

	head := &t.heads[slot]
	if (head.stamp == 0) || (stamp == 0) {
		*head = trailHead{stamp: stamp}
		return
	}

	t.count++
	step := trailStep{fingerprint: fingerprint, before: head.stamp}
	if t.has(head.newest) {
		step.back = uint32(t.count - head.newest)
	}

	t.ring[t.count%uint64(len(t.ring))] = step
	*head = trailHead{stamp, t.count}
}

// has tells whether a step is in the ring. mu is held.
func (t *Trails) has(number uint64) bool {
	return (number != 0) && (t.count-number < uint64(len(t.ring)))
}

func (t *Trails) exists(slot uint16) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	return (t.ring != nil) && (t.heads[slot].stamp != 0)
}

// of returns the trail of a slot that has one.
func (t *Trails) of(slot uint16) *reconcile.Trail {
	t.mu.Lock()
	defer t.mu.Unlock()

	var keys []reconcile.Posted
	listed := map[uint32]bool{}
	stamp := t.heads[slot].stamp

	for number := t.heads[slot].newest; t.has(number); {
		step := t.ring[number%uint64(len(t.ring))]
		if !listed[step.fingerprint] {
			listed[step.fingerprint] = true
			keys = append(keys, reconcile.Posted{Fingerprint: step.fingerprint, Stamp: uint64(stamp)})
		}

		stamp = step.before
		if step.back == 0 {
			break
		}
		number -= uint64(step.back)
	}

	return &reconcile.Trail{Floor: uint64(stamp), Keys: keys}
}

// hasTrail tells whether the copies of a slot can be joined with those of another holder. Sealed ones lack nothing, and stay alone.
func hasTrail(b *Barrier, slot uint16) bool {
	if (b.state(slot) != Replica) || (b.copies.trails.Bytes() == 0) {
		return false
	}

	_, sealed := b.seals[slot]

	return !sealed && (b.heardBy(slot) != 0) && b.copies.trails.exists(slot)
}

// forgetTrails is for a time at which no member is absent, so no further copies can turn up. Trails take memory,
// and keep slots from sharing their histories.
func forgetTrails(b *Barrier) {
	if !b.hasTrails {
		return
	}

	b.hasTrails = false
	for slot, h := range b.history {
		if (h != nil) && h.HasTrail() {
			b.history[slot] = b.sharedHistory(uint16(slot), new(h.WithoutTrails()))
		}
	}
}
