package handoff

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

const (
	// lostFor is how long a vanished holder is named after another process has asked for its
	// slots: that one may not get to open them.
	lostFor = time.Minute
	// settleAfter is when the owners of unchanged targets are taken to hold their slots.
	settleAfter = 10 * time.Second
)

// holders remembers who holds each slot, as far as this node's agreements tell. When a holder
// vanishes, its changes go with it, and the next owner has to know.
type holders struct {
	of      []changes.Writer
	alive   map[uint64]bool // the processes of the targets
	adopted time.Time       // when they came; zero once they have settled
	lost    map[uint16]changes.Writer
	lostAt  time.Time
	// presumed says that the owners of the targets have been taken to hold their slots.
	presumed bool
	suspects bool // this node suspects a member, so that its targets may be out of date
}

func (h *holders) adopt(t *Targets, now time.Time) {
	if h.of == nil {
		h.of = make([]changes.Writer, len(t.Owner))
	}
	h.alive, h.adopted = make(map[uint64]bool, len(t.Members)), now
	h.presumed = false
	for _, m := range t.Members {
		h.alive[m.Process()] = true
	}
}

// replace notes that the owner by t, as process p, may hold a slot from a stamp on. It returns
// the holder that has vanished before, if there is one.
func (h *holders) replace(slot uint16, p Peer, asked Stamp, t *Targets, now time.Time) (changes.Writer, bool) {
	old, next := h.of[slot], changes.Writer{Process: p.Process(), Since: asked}
	known, _ := t.ownerPeer(slot) // still the process before p, if the restart is news to come
	gone := func(process uint64) bool {
		return process != 0 && process != next.Process && (!h.alive[process] || process == known.Process())
	}
	if old.Process == next.Process {
		next.Since = old.Since
	} else if gone(old.Process) {
		if h.lost == nil {
			h.lost = map[uint16]changes.Writer{}
		}
		h.lost[slot], h.lostAt = old, now
	}
	h.of[slot] = next
	return h.lost[slot], gone(h.lost[slot].Process)
}

// names tells whether a slot's takeover from a process may not be on record in any History yet.
// sure says that the latest targets have had the time for all their takeovers.
func (h *holders) names(process uint64, served func(slot uint16) bool, sure bool) bool {
	if slices.ContainsFunc(h.of, func(t changes.Writer) bool { return t.Process == process }) {
		return true
	}
	for slot, t := range h.lost {
		if t.Process == process && !sure && !served(slot) {
			return true
		}
	}
	return false
}

// settled tells whether the targets have been the same for settleAfter.
func (h *holders) settled() bool { return h.adopted.IsZero() }

// tick forgets old losses, and members that were promised a slot and never got it. A slot that is still
// served here has not reached its owner, and neither has one that self still waits for. Any other may not
// have while a member is suspected: no takeover ends without the agreement of a node that is cut off.
func (h *holders) tick(t *Targets, self Peer, now time.Time, slots Slots) {
	if now.Sub(h.lostAt) > lostFor {
		h.lost = nil
	}
	if now.Sub(h.adopted) < settleAfter {
		return
	}
	h.adopted = time.Time{}
	if h.presumed || h.suspects {
		return
	}
	h.presumed = true
	since := slots.Stamps().StampOf(now.Add(-settleAfter).UnixMilli())
	for slot, old := range h.of {
		owner, ok := t.ownerPeer(uint16(slot))
		if ok && owner != self && h.alive[old.Process] && old.Process != owner.Process() && !slots.Serving(uint16(slot)) {
			h.of[slot] = changes.Writer{Process: owner.Process(), Since: since}
		}
	}
}
