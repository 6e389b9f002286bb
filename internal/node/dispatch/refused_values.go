package dispatch

import (
	"strings"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// ValueRefused notes a value that is too large; see server.Handler. s is nil for embedded calls
// and forwarded commands.
func (d *Dispatcher) ValueRefused(s Session, key string, size int64) {
	slot := d.eng.Sharding.SlotString(key)
	tx, why := d.lock(slot, false)
	if tx == nil && why == notServed && d.ctx.Err() == nil {
		// The client is not redirected, so only this node can tell RING WHY.
		tx = d.eng.LockAny(slot)
	}
	if tx != nil {
		tx.Select(dbOf(s))
		tx.Rejected([]byte(key), engine.CauseTooLarge)
		tx.Unlock()
	}
	d.observers.ValueRefused(s, dbOf(s), strings.Clone(key), size) // a copy, so that the key may stay on its caller's stack
}
