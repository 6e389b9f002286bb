package engine

import (
	"errors"
	"sync/atomic"
)

// slotState is what a shard knows of one slot, under its lock. The serving bit is in shard.cells, where
// readers find it without the lock.
//
// Whose entries they are is told by these combinations, which verify checks:
//
//	                          served   replica   reserve   promoted
//	the node's own            any      no        no        0
//	stand-ins                 any      no        no        > 0
//	on their way to an owner  any      no        yes       any
//	copies                    no       yes       no        0
//
// lent, win, withheld and doubted are independent of that and of each other. Each is a reason to list the
// slot's changes; see needsList.
type slotState struct {
	dir   atomic.Pointer[directory] // of a slot with several pages
	keys  int64                     // entries
	bytes int64                     // sum of their charges
	notIn bucketSet                 // of a shared page; these have none of them: index_buckets.go

	// replica says that the entries are copies of another node's. They are charged to the share of copies,
	// and no policy picks victims among them: replica.go.
	replica bool
	// reserve says that they will be copies once their new owner has fetched them. Its changes are stored
	// already. But some entries exist nowhere else yet, so they are evicted like served ones.
	reserve bool
	// lent says that another node keeps older entries of the slot, which are good only while every change
	// here is listed. It ends by itself when the list overflows.
	lent bool
	// winFull says that the last window ended because its filter was full. An import must not take that for
	// an orderly end.
	winFull bool

	// guests follows replica and promoted, under a custom policy: custom_usage.go.
	guests guestKind

	// losses counts how often the slot has ceased to be served, so that a purge notices it: purge.go.
	losses uint16
	// replicaVols counts the copies with a deadline, which the figures of served keys leave out.
	replicaVols int32
	// promoted is how many bytes of copies became ordinary entries, until the slot has gone back or is known
	// to stay: replica_loan.go.
	promoted uint32

	// withheld hides the entries that were written before this time, until it is known which of them are out
	// of date; 0: none. See withhold.go.
	withheld Stamp
	// doubted is such a time for entries that are served while they fade. An edit does not make them new: doubt.go.
	doubted Stamp

	// win is open while entries are imported. It knows which keys clients have touched, and an import must leave alone.
	win *window
}

// standInBytes is what the slot takes from the share of copies. What it gains after its promotion does not
// count: a burst of writes would push out the copies of other slots.
func (st *slotState) standInBytes() int64 { return min(st.bytes, int64(st.promoted)) }

// verify checks the table above.
func (st *slotState) verify(served bool) error {
	if st.replica && (served || st.reserve || st.promoted != 0) {
		return errors.New("its copies are also served, a reserve or stand-ins")
	}

	return nil
}
