package changes

import "slices"

// Unite returns the History with which an owner serves, from those of all copies, its own among them.
// The most valuable comes first. The result then judges the entries of each. It takes each change from the first
// copy that has it.
//
// If two copies are each behind a floor of the other, the floors would remove both. So the earlier is spared,
// and fades instead.
func Unite(owner Writer, now Stamp, copies ...*History) *History {
	united := &History{Origin: Origin{Born: notBegun}}

	var spared []sweep
	for _, next := range copies {
		if next.isBehindFloor(united, 0) && united.isBehindFloor(next, united.Born) {
			next = next.Clone()
			spared = append(spared, next.removeUnseenFloors(united.position)...)
		}

		united.Learn(next)
		united.Born = min(united.Born, next.Born)
	}
	united.Born = min(united.Born, now)

	// The owner's stamp may move only now. Its own copy can be the last, and would else count as seen.
	united.Advance(owner, now)
	for _, s := range spared {
		united.doubt(owner, now, Doubt{Scope: s.scope, before: s.before})
	}

	return united
}

// IsOutrunBy tells whether h is behind a floor of other, which is behind none of h. If the entries of h are spared
// all the same, those of other must replace them.
func (h *History) IsOutrunBy(other *History) bool {
	return h.isBehindFloor(other, h.Born) && !other.isBehindFloor(h, other.Born)
}

func isFloor(s sweep) bool { return s.kind == floor }

// isBehindFloor tells whether h lacks changes that other can no longer name. Those from clearly before born do not count.
func (h *History) isBehindFloor(other *History, born Stamp) bool {
	counts := func(s sweep) bool { return isFloor(s) && (s.before > born) }
	return slices.ContainsFunc(other.position.last, func(last Dot) bool {
		return slices.ContainsFunc(other.unseenBy(h.position, last).sweeps, counts)
	})
}

// removeUnseenFloors takes the floors out of h that a holder is behind, and returns them.
func (h *History) removeUnseenFloors(holder Position) (removed []sweep) {
	for _, last := range h.position.last {
		seen := holder.seenOf(last)

		l := h.logs.of(last.Writer)
		l.sweeps = slices.DeleteFunc(l.sweeps, func(s sweep) bool {
			unseen := isFloor(s) && (s.stamp > seen)
			if unseen {
				removed = append(removed, s)
			}

			return unseen
		})
		h.setLog(last.Writer, l)
	}

	return removed
}
