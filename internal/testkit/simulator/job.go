package simulator

import (
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// jobWrites is how many writes to a holder's connection a job may take. Whatever its size, a queue keeps eight
// batches of it, and the sender asks for an answer to each.
const jobWrites = 16

// job stores and deletes so many keys at one node, at once. They lie in the slots of the keys that are checked,
// so if the queue of a slow holder overflows, that may cost their neighbours.
func (w *world) job(a Act) bool {
	entry := w.entry(a.Words[:1])
	if entry == nil {
		return false
	}

	var tags []string
	for _, k := range w.keys {
		tag := "{" + string(ring.HashTag([]byte(k.name))) + "}"
		if entry.node.Serving(k.slot) && !slices.Contains(tags, tag) {
			tags = append(tags, tag)
		}
	}
	if len(tags) == 0 {
		return false
	}

	keys := w.number(a.Words[1], 0)
	w.mu.Lock()
	entry.backlog = time.Now().Add(jobWrites * time.Duration(entry.lag.Load()))
	w.noteBurst(entry, keys)
	w.mu.Unlock()

	var calls []*call
	for _, tag := range tags {
		store := []string{"MSET"}
		remove := []string{"DEL"}
		for n := range keys/len(tags) + 1 {
			store = append(store, tag+strconv.Itoa(n), "")
			remove = append(remove, tag+strconv.Itoa(n))
		}
		calls = append(calls, &call{args: store}, &call{args: remove})
	}
	w.route(entry, calls)

	return true
}
