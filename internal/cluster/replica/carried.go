package replica

import "math"

// Batches are posted for some time before one is answered. An owner that freezes would have to take the writes of that
// time for missed, although they have arrived, and clients have renewed them there. So it notes which Batch has carried
// each change, and the copies that take over note the last one that they have got.

const (
	// unsent is the Batch of a change that none has carried.
	unsent = math.MaxUint64
	// numberBits are enough for a Batch in every millisecond of thirty years.
	numberBits = 40
)

// batchOf numbers the Batches of a process to one receiver, across streams.
func batchOf(stream, number uint64) uint64 { return (stream << numberBits) | number }

// carried says that the changes before a position of the queue are in a Batch or an earlier one.
type carried struct{ batch, until uint64 }

// noteCarried follows addChanges. A Batch that stays empty leaves its number to the next. mu is held.
func (t *target) noteCarried() {
	next := carried{batch: batchOf(t.stream, t.number+1), until: t.queue.taken}
	if last := len(t.carried) - 1; last >= 0 && t.carried[last].batch == next.batch {
		t.carried = t.carried[:last]
	}

	t.carried = append(t.carried, next)
}

// carriedUntil returns the position up to which Batches are complete; 0 if all are acknowledged. mu is held.
func (t *target) carriedUntil() uint64 {
	if len(t.carried) == 0 {
		return 0
	}

	return t.carried[len(t.carried)-1].until
}

// batchAt returns the Batch that has carried the change at a position. mu is held.
func (t *target) batchAt(position uint64) uint64 {
	for _, c := range t.carried {
		if position < c.until {
			return c.batch
		}
	}

	return unsent
}
