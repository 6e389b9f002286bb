package dispatch

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// maxPrefetched bounds the keys of one command that are loaded ahead. More would push the first ones
// out of the processor's cache before they are used.
const maxPrefetched = 1024

// listsKeys reports whether a request has several keys, up to its last argument, as MGET and MSET do.
func (r *request) listsKeys() bool {
	return r.cmd.LastKey == -1 && len(r.args) > r.cmd.FirstKey+r.cmd.Step
}

// prefetchKeys starts loading the entries of a request that listsKeys. Its handler would wait for
// memory twice for each key; this way the waits overlap. If span is nil, all keys are in r.slot.
// Otherwise they are added to it, since their slots are at hand.
func (d *Dispatcher) prefetchKeys(r *request, span *engine.Span) {
	var slots [engine.MaxPrefetch]uint16
	var keys [engine.MaxPrefetch][]byte

	for at, seen := r.cmd.FirstKey, 0; at < len(r.args); seen += len(keys) {
		count := 0
		for ; at < len(r.args) && count < len(keys); at += r.cmd.Step {
			keys[count] = r.args[at]
			slots[count] = r.slot
			if span != nil {
				slots[count] = d.eng.Sharding.Slot(r.args[at])
				span.AddKnown(r.args[at], slots[count])
			}
			count++
		}

		if seen >= maxPrefetched {
			continue
		}
		if span != nil && r.cmd.Flags.Has(command.Write) {
			d.eng.PrefetchCounts(slots[:count])
		}
		d.eng.PrefetchIn(r.db, slots[:count], keys[:count])
	}
}
