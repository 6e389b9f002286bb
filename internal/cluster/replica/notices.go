package replica

import (
	"slices"

	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// notice is something that has happened to the copies of a whole slot: they end, get a new
// rank, or are sealed. It is sent behind all changes that came before it.
type notice struct {
	kind  byte // of its record
	slot  uint16
	stamp keylog.Stamp
}

// notices are those that a receiver has not acknowledged, the oldest first. target.mu guards them.
type notices struct {
	list   []notice
	sent   int
	newest keylog.Stamp
}

func (n *notices) waiting() []notice { return n.list[n.sent:] }

// sentUntil lowers a stamp to below the first notice that waits.
func (n *notices) sentUntil(stamp keylog.Stamp) keylog.Stamp {
	if waiting := n.waiting(); len(waiting) > 0 {
		return min(stamp, waiting[0].stamp-1)
	}

	return stamp
}

func (n *notices) acknowledge() {
	n.list = slices.Delete(n.list, 0, n.sent)
	n.sent = 0

	if len(n.list) == 0 {
		n.list = nil // a new View brings thousands
	}
}

// notify runs under mu.
func (t *target) notify(n notice) {
	n.stamp = t.s.stamp()
	t.notices.list = append(t.notices.list, n)
	t.notices.newest = n.stamp
}

// addNotices adds those up to a stamp. mu is held.
func (t *target) addNotices(w *writer, until keylog.Stamp) {
	// The receiver may have to walk each slot, so these come in bursts only when the process is ending.
	most := copyKeys
	if t.s.ending.Load() {
		most = burstKeys / 2
	}

	for added, n := range t.notices.waiting() {
		if n.stamp > until {
			return
		}
		if added == most {
			w.backlog = true
			return
		}

		t.addNotice(w, n)
		t.notices.sent++
		w.needsAnswer = true
		w.slotBurst = added >= copyKeys
	}

	if !t.planning {
		t.unrouted = 0
	}
}

// addNotice leaves out what the present state of the slot has overtaken. mu is held.
func (t *target) addNotice(w *writer, n notice) {
	state := t.slots.of(n.slot)

	switch {
	case (n.kind == recordEnd) && (state < copyWaits):
		if state == copyPassing {
			t.set(n.slot, copyNone)
		}
		w.b.add(recordEnd, n.slot, 0)
	case (n.kind == recordRank) && (state >= copyOpening):
		w.b.add(recordRank, n.slot, t.rank(n.slot))
	case (n.kind == recordSeal) && state.isFed():
		w.b.add(recordSeal, n.slot, 0)
	}
}
