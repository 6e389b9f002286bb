package crossdc

import (
	"slices"
	"sync"
	"time"
)

// rememberFor is the least time for which a link remembers the keys that it has carried. It is far above the lag of
// a replica that can still take over. Only time in which the twin is heard counts, so a slow takeover or an outage of
// the link uses none of it up.
const rememberFor = 30 * time.Second

// recentKeys remembers, by slot, the keys that a link has lately invalidated in either cluster. Any goroutine may use
// it, also under the lock of a slot.
type recentKeys struct {
	limit int64 // bytes

	mu           sync.Mutex
	young, old   generation
	youngHeardOn time.Duration // for how long the twin has been heard since young began
}

type generation struct {
	keys       map[recentList]packed
	incomplete slotSet // have changes that keys does not name
	bytes      int64
}

type recentList struct {
	slot uint16
	from origin
}

// origin is the cluster in which a client has changed a key.
type origin uint8

const (
	changedHere origin = iota
	changedAtTwin
)

// add remembers a key. The last quarter of the room is for declared keys, since no ageing stands in for those.
func (r *recentKeys) add(slot uint16, from origin, name []byte, declared bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	limit := r.limit
	if !declared {
		limit -= limit / 4
	}
	if r.young.bytes+r.old.bytes >= limit {
		r.young.incomplete.Add(slot)
		return
	}

	if r.young.keys == nil {
		r.young.keys = map[recentList]packed{}
	}

	list := recentList{slot, from}
	before := r.young.keys[list]
	after := before.with(name)
	r.young.keys[list] = after
	r.young.bytes += int64(cap(after) - cap(before))
}

// addUnnamed remembers that any key of a slot may have changed.
func (r *recentKeys) addUnnamed(slot uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.young.incomplete.Add(slot)
}

// of returns the keys of a slot by their origin, and whether there were no other changes.
func (r *recentKeys) of(slot uint16) (keys [2]packed, complete bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for from := range keys {
		list := recentList{slot, origin(from)}
		keys[from] = slices.Concat(r.old.keys[list], r.young.keys[list])
	}

	return keys, !r.old.incomplete.Has(slot) && !r.young.incomplete.Has(slot)
}

// pass counts time in which the twin was heard, and forgets what is old enough.
func (r *recentKeys) pass(heard time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.youngHeardOn += heard
	if r.youngHeardOn >= rememberFor {
		r.old = r.young
		r.young = generation{}
		r.youngHeardOn = 0
	}
}
