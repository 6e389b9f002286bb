package missreason

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const (
	// rounding is how much earlier than its event a record may be dated, in ms.
	rounding = 1250
	// lossCounts is for how many ms of forgotten departures a loss remains the best explanation.
	lossCounts = 10 * 60_000
)

// Member is a member of the cluster with its testimony, which is nil if it gave none.
type Member struct {
	Addr    string
	Process int64
	*Evidence
}

// hearing is the testimony about one key.
type hearing struct {
	owner   Member
	members []Member // those that answered
	silent  []int64
	now     int64
}

// Judge says what became of a key. owner is the address of its slot's owner by the View.
func Judge(slot uint16, owner string, members []Member, now int64) controlapi.Why {
	w := controlapi.Why{Slot: int(slot), Owner: owner}
	h := hearing{now: now}
	for _, m := range members {
		if m.Evidence == nil {
			w.Silent, h.silent = append(w.Silent, m.Addr), append(h.silent, m.Process)
			continue
		}
		h.members = append(h.members, m)
		if m.State != "" && m.State != handoff.Empty.String() {
			w.States = append(w.States, controlapi.SlotState{Node: m.Addr, State: m.State})
		}
		if m.Serving && h.owner.Addr != owner {
			h.owner, w.Owner = m, m.Addr
		}
	}
	if h.owner.Evidence == nil {
		w.Cause, w.Reason, w.Sure, w.Since = controlapi.WhyUnknown, noOwner, controlapi.SurePossible, now
	} else {
		h.decide(&w)
	}
	w.Text, w.Advice = describe(&w)
	return w
}

func (h *hearing) decide(w *controlapi.Why) {
	started, forgot, missing := h.reach()
	loss, last := h.latestLoss(), h.latestRecord()
	w.Since = max(started, forgot, missing, loss.At)
	answer := func(cause, sure, node string) { w.Cause, w.Sure, w.Node = cause, sure, node }
	holder := slices.IndexFunc(h.members, func(m Member) bool { return m.Present && (m == h.owner || h.owner.Awaited) })
	ghost := slices.IndexFunc(h.members, func(m Member) bool { return m.Ghost && h.held(m) })
	switch {
	case holder >= 0:
		m := h.members[holder]
		answer(controlapi.WhyPresent, controlapi.SureCertain, m.Addr)
		w.Type, w.Size, w.Deadline = m.Type, m.Size, m.Deadline
	case h.owner.Withheld:
		answer(controlapi.WhyWithheld, controlapi.SureCertain, h.owner.Addr)
	case last.Cause != "" && last.At+rounding > loss.At:
		answer(last.Cause, controlapi.SureCertain, last.Addr)
		w.Reason, w.At = last.Reason, last.At
		if last.Wholesale {
			w.Sure = controlapi.SurePossible
		} else if last.At < max(missing, loss.At) || h.contested(last) {
			w.Sure = controlapi.SureLikely
		}
	case ghost >= 0 && h.members[ghost].Horizon+rounding > loss.At:
		answer(controlapi.WhyEvicted, controlapi.SureLikely, h.members[ghost].Addr)
	case loss.At > 0 && loss.At+lossCounts > forgot:
		answer(controlapi.WhyLost, controlapi.SurePossible, h.gone(loss.Process).Addr)
		w.At = loss.At
		if loss.Copied {
			w.Reason = copied
		}
	case h.owner.Awaited: // a key that is on its way is at neither node
		answer(controlapi.WhyUnknown, controlapi.SurePossible, "")
		w.Reason = moving
	case forgot > 0 || missing > 0:
		answer(controlapi.WhyUnknown, controlapi.SurePossible, "")
		w.Reason = h.owner.Mostly
	default:
		answer(controlapi.WhyNeverWritten, controlapi.SureCertain, "")
	}
}

// held reports whether a member may have served the slot.
func (h *hearing) held(m Member) bool {
	return m == h.owner || slices.Contains(h.owner.Holders, m.Process) || len(h.owner.Holders) >= maxHolders
}

// reach says how far back the records of the slot's holders go: when the first of them started,
// up to when they have forgotten departures, and up to when a holder is missing that cannot be asked.
func (h *hearing) reach() (started, forgot, missing int64) {
	started = h.owner.Started
	for _, m := range h.members {
		if h.held(m) {
			started, forgot = min(started, m.Started), max(forgot, m.Horizon)
		}
	}
	for _, p := range h.owner.Holders {
		switch {
		case slices.Contains(h.silent, p):
			missing = h.now
		case !h.answered(p):
			missing = max(missing, h.gone(p).At, started)
		}
	}
	if len(h.owner.Holders) >= maxHolders { // there may have been more
		missing = max(missing, started)
	}
	return started, forgot, missing
}

func (h *hearing) answered(process int64) bool {
	return slices.ContainsFunc(h.members, func(m Member) bool { return m.Process == process })
}

// gone returns what the members remember of a process that has left.
func (h *hearing) gone(process int64) (last Gone) {
	for _, m := range h.members {
		for _, g := range m.Gone {
			if g.Process == process && g.At > last.At {
				last = g
			}
		}
	}
	return last
}

// latestLoss ignores holders that are back: they can speak for themselves.
func (h *hearing) latestLoss() (last Loss) {
	for _, m := range h.members {
		if h.held(m) && m.Loss.At > last.At && !h.answered(m.Loss.Process) {
			last = m.Loss
		}
	}
	return last
}

// latestRecord returns the member with the latest departure of the key, or else the owner. A flush
// on another member says nothing: it may have come after the slot had left.
func (h *hearing) latestRecord() Member {
	last := h.owner
	for _, m := range h.members {
		if m.At > last.At && (!m.Wholesale || h.held(m) && last.Cause == "") || last.Wholesale && last != h.owner && m.At > 0 {
			last = m
		}
	}
	return last
}

// contested reports whether another holder may have seen the key leave later than last did.
func (h *hearing) contested(last Member) bool {
	return slices.ContainsFunc(h.members, func(m Member) bool {
		return m != last && h.held(m) && (max(m.Horizon, m.At)+rounding > last.At || m == h.owner && m.Cause != "")
	})
}
