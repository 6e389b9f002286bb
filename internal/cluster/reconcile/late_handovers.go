package reconcile

import "slices"

// handoverSkew bounds, in ms, how much too late one node of release 46a1007 dates a handover from another.
// The error is the time that the giver took for its answer, and the taker waits a second for that.
const handoverSkew = 1000

// AllowForLateHandovers corrects the inventory of a process that may be of release 46a1007. Its first changes
// in a slot can seem older than the handover by which it got the slot. They would not count against the
// entries that the giver has kept, and deleted keys would come back with those.
//
// So the changes of the last second before such a handover get its time. Moving the handover back instead
// would make the giver's own unlisted changes count, and cost all of its entries.
func (r *Inventory) AllowForLateHandovers() {
	for _, p := range r.Edit() {
		// They are sorted by time. Going backwards keeps a change from moving twice.
		for _, h := range slices.Backward(p.Handovers) {
			if h.Term != p.Term() { // the writer has dated its own by its own clock
				p.postponeChangesTo(h.At)
			}
		}
	}
}

func (p *Part) postponeChangesTo(handover int64) {
	postpone := func(at *int64) {
		if *at != 0 && *at >= handover-handoverSkew {
			*at = max(*at, handover)
		}
	}

	log := &p.Changes
	postpone(&log.Flushed)
	for i := range log.FlushedDBs {
		postpone(&log.FlushedDBs[i].At)
	}
	for i := range log.Keys {
		postpone(&log.Keys[i].At)
	}
}
