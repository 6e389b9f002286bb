package engine

import (
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// A full engine refuses most entries that are only lent to it. It can say beforehand which, so that they need not travel.

// WorthOfOneRead is the Heat.Worth of most entries in a full cache.
const WorthOfOneRead = rank.Read

// LeastWorthOfLoan returns below which Heat.Worth AddToWindow would now refuse a lent entry; saved is as in Arrival.
// It is 0 if that depends on more than Beneath looks at.
func (e *Engine) LeastWorthOfLoan(saved bool) (least int) {
	p := e.policy.Load()
	if p.custom || !p.evicts || p.volatile || e.classes != nil || !e.Full() {
		return 0
	}

	for least < rank.Levels && (e.staysInFile(saved, least) || !e.hasColder(p, least)) {
		least++
	}

	return least
}

// Beneath reports whether an engine would refuse an entry of this one, given its LeastWorthOfLoan.
func (e *Engine) Beneath(least int, name []byte, it Item, heat Heat) bool {
	// The other engine may have room for these by quotas of its own.
	lasting := it.Type != TypeString && it.Deadline == 0
	if heat.Worth() >= least || heat.Marked() || lasting {
		return false
	}

	return !e.InKeyClass(dbkey.Split(name))
}
