package reconcile

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// Stamp is the time of a change.
type Stamp = changes.Stamp

// Copy is what one node has of a slot.
type Copy struct {
	History *changes.History
	Entries int64 // about; 0: none
	Slot    uint16
	Marks
}

// Marks say how a node has come by a copy. None of them decides whether an entry is outdated.
type Marks uint16

const (
	// Served says that the holder was the last owner that the copy knows of. So it lacks no change of that owner.
	Served Marks = 1 << iota

	// Live says that it was served until now.
	Live

	// Whole says that its import was over by then.
	Whole

	// Sealed says that it has followed an owner up to the end of its process.
	Sealed

	// Informed says that the holder has agreed to each owner since, and was to get its changes.
	Informed

	// Stored says that it comes from a warm file, and has not been served since.
	Stored

	// Passed says that an owner has been told of it.
	Passed

	// Lent says that the holder keeps the entries for which the owner has no room.
	Lent

	// Foreign says that it comes from another cluster. Only the merging node sets it.
	Foreign
)

// Has tells whether any of some marks is set.
func (m Marks) Has(some Marks) bool { return m&some != 0 }

// If returns m, or none.
func (m Marks) If(on bool) Marks {
	if on {
		return m
	}
	return 0
}

// Pool lets slots with equal histories share one. Slots that move together have the same past, and a copy for each
// would take megabytes, for which a full node evicts. The zero value is ready.
type Pool struct {
	recent [8]*changes.History
	next   int
}

// Share returns h, which no other goroutine may know yet, or an equal History. Neither may be changed afterwards.
func (p *Pool) Share(h *changes.History) *changes.History {
	if slices.Contains(p.recent[:], h) { // others may be reading it
		return h
	}

	for _, other := range p.recent {
		if other == nil {
			continue
		}
		if h.Equal(other) {
			return other
		}
		h.SharePosition(other)
	}

	if h.Len() == 0 {
		p.recent[p.next] = h
		p.next = (p.next + 1) % len(p.recent)
	}
	return h
}
