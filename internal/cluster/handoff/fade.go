package handoff

import "github.com/ringcache/ringcache/internal/cluster/reconcile"

// fadeStep is the least part of a slot that is removed at a time.
const fadeStep = 1.0 / 256

// fading is how far the entries of a slot that may be out of date have been removed.
type fading struct {
	reconcile.Fade
	done     float64 // 0 to 1
	withheld int64   // see reconcile.History.Withheld
	spares   int64   // see reconcile.History.SparesFrom
}

// doubted is the time for Slots.Doubt. No client can edit an entry that is withheld.
func (f fading) doubted() int64 {
	if f.withheld >= f.Before {
		return 0
	}

	return f.spares
}

// setHistory gives a slot the history of its branch; nil: there is none here.
func (b *Barrier) setHistory(slot uint16, h *reconcile.History) {
	if h != nil && !b.o.FadeCopies {
		h = h.KeepingCopies()
	}
	if h != nil && b.history[slot] == nil {
		b.enter(slot, Parked)
	}

	withheld := b.fading[slot].withheld
	doubted := b.fading[slot].doubted()
	delete(b.fading, slot)
	b.history[slot] = b.sharedHistory(slot, h)
	b.hasTrails = b.hasTrails || ((h != nil) && h.HasTrail())
	if h == nil {
		delete(b.seals, slot)
		b.forgetLoan(slot)
	} else if f, ok := h.Fade(); ok {
		f.Start = min(max(f.Start, b.millis()), f.Due-1)
		b.fading[slot] = fading{Fade: f, withheld: h.Withheld(b.millis()), spares: h.SparesFrom()}
		b.doubting()
	}
	if now := b.fading[slot].withheld; now != withheld {
		b.slots.Withhold(slot, now)
	}
	if now := b.fading[slot].doubted(); now != doubted {
		b.slots.Doubt(slot, now)
	}
}

// Tick does what is due, and reports whether branches were dropped. since is the time from
// which fading has to know the writes of clients; 0: nothing fades.
func (b *Barrier) Tick() (dropped bool, since int64) {
	if b.cur == nil || b.retired {
		return false, 0
	}
	b.holders.tick(b.cur, b.self, b.now(), b.slots.Serving)
	b.tickRoster()
	b.retireKept()
	b.expireReserves()
	b.expireBackups()
	b.expireLoans()
	now := b.millis()
	for slot, f := range b.fading {
		if since == 0 || f.spares < since {
			since = f.spares
		}
		if to := float64(now-f.Start) / float64(f.Due-f.Start); to >= min(f.done+fadeStep, 1) {
			b.fade(slot, f, to)
		}
	}
	return b.expire(b.now()), since
}

// fade removes the entries in doubt up to a part of the slot.
func (b *Barrier) fade(slot uint16, f fading, to float64) {
	if b.useSeal(slot) {
		return
	}
	// A holder that is a member again, and has been asked, has told all that it knows.
	h := b.history[slot].Without(func(g reconcile.Gap) bool {
		return !g.Copied && b.holders.alive[g.Holder.Process] && len(b.pending) == 0
	})
	if len(h.Gaps) < len(b.history[slot].Gaps) {
		b.setHistory(slot, &h)
		return
	}
	arriving := b.slots.Taking(slot).Ask != 0
	why := Faded
	if f.withheld >= f.Before {
		why = Unverified
	}
	b.slots.Fade(slot, f.Before, f.done, to, why)
	switch {
	case to >= 1:
		h = h.Faded()
		b.setHistory(slot, &h)
	case !arriving: // or entries could slip in behind
		f.done = to
		b.fading[slot] = f
	}
}
