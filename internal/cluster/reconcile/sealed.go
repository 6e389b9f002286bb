package reconcile

import "slices"

// Copies fade because they may lack the last changes of their original. A process that saves can tell
// their holder that they lack none: it seals them. They are then as sound as its own entries, and as old.

// Sealable tells whether copies of a branch need nothing of h but its birth, and returns that.
func (h *History) Sealable(now int64) (born int64, ok bool) {
	// A gap after the birth is that of earlier sealed copies. Only it tells that their original precedes them.
	needed := func(g Gap) bool {
		return g.Due != 0 || g.Copied || (g.At > h.Born+clearlyLater && now-g.At < KeptFor)
	}
	if h.Unverified.Due != 0 || len(h.Given) > 0 || h.Brought.ID != 0 || slices.ContainsFunc(h.Gaps, needed) {
		return 0, false
	}
	if h.untimed(now) {
		return 1, true
	}
	return h.Born, true
}

// Sealed returns h as it is if the copies of a process are known to be complete; born is that of their
// original. It returns false if anything else has put entries in doubt.
func (h History) Sealed(process uint64, born int64) (History, bool) {
	if len(h.Gaps) != 1 || h.Unverified.Due != 0 {
		return h, false
	}
	g := h.Gaps[0]
	if g.Holder.Process != process || !g.Copied || g.Mixed || g.Withheld {
		return h, false
	}
	h.Born, h.Gaps, h.After = min(h.Born, born), []Gap{g.cleared()}, nil
	return h, true
}

// HadCopies tells whether the branch began as copies that have become ordinary entries, as by a seal.
func (h *History) HadCopies() bool {
	return slices.ContainsFunc(h.Gaps, func(g Gap) bool { return !g.Copied && (g.Heard != 0) && (h.Born < g.At) })
}
