package changes

import "slices"

// History is all that a copy knows of its slot. Beside it, the holder keeps any subset of the entries that
// are current at its position. The zero value has seen nothing.
type History struct {
	position Position
	// logs has every change within position: as a record, or within a floor. Its Writers are listed in position.
	logs   map[Writer]log
	doubts []Doubt // in the order of their Dots, whose Writers are listed in position
}

// Position returns which changes h has seen.
func (h *History) Position() Position { return h.position }

// Clone returns a History that shares nothing with h.
func (h *History) Clone() *History {
	clone := &History{position: h.position, doubts: slices.Clone(h.doubts)}
	for w, l := range h.logs {
		clone.setLog(w, l.clone())
	}

	return clone
}

func (h *History) setLog(w Writer, l log) {
	switch {
	case l.isEmpty():
		delete(h.logs, w)
	case h.logs == nil:
		h.logs = map[Writer]log{w: l}
	default:
		h.logs[w] = l
	}
}

// Advance moves the owner's own stamp on, and returns it. An owner calls it when it opens the slot, and from
// time to time while it serves: a Writer whose stamp stands still is taken for ended, and forgotten in the end.
func (h *History) Advance(owner Writer, now Stamp) Stamp {
	stamp := max(now, h.position.newest()+1, owner.Since+1)
	h.position = h.position.with(Dot{owner, stamp})

	// From now on clients write in the knowledge of each doubt, so what they write is beyond it.
	for i := range h.doubts {
		h.doubts[i].before = min(h.doubts[i].before, stamp)
	}

	return stamp
}

// Note records what one command, transaction or script has done, and gives all of it one stamp.
// It copies the position, so it allocates.
func (h *History) Note(owner Writer, now Stamp, records ...Record) {
	stamp := h.Advance(owner, now)

	l := h.logs[owner]
	for _, r := range records {
		r.Stamp = stamp
		l.records = append(l.records, r)
	}
	h.setLog(owner, l)
}

// Flush records that the owner has removed all keys of a scope.
func (h *History) Flush(owner Writer, now Stamp, scope Scope) {
	stamp := h.Advance(owner, now)
	h.addSweep(owner, sweep{stamp: stamp, kind: removal, scope: scope, before: stamp + ClearlyLater})
}

func (h *History) addSweep(w Writer, s sweep) {
	l := h.logs[w]
	l.add(s)
	h.setLog(w, l)
}

// Learn takes the position, log and doubts of other, where h lacks them. The holder must remove the entries
// that other outdates in the same step, with a Judge that it has made before.
func (h *History) Learn(other *History) {
	h.doubts = uniteDoubts(h, other)

	for _, last := range other.position.last {
		news := other.unseenBy(h.position, last)

		l := h.logs[last.Writer]
		l.records = append(l.records, news.records...)
		for _, s := range news.sweeps {
			l.add(s)
		}
		h.setLog(last.Writer, l)
	}

	h.position = h.position.joined(other.position)
}

// unseenBy returns the changes of one Writer that h has and a holder lacks. last is from h's position.
func (h *History) unseenBy(holder Position, last Dot) log {
	return h.logs[last.Writer].after(holder.seenOf(last))
}

// Since returns h for a holder that is at a position: without what that holder has seen. What is left out
// becomes a floor, so the result is safe with any holder, even one that has lost the message before it.
//
// The zero Position leaves nothing out. An agreement needs that, since the new owner judges other copies too.
func (h *History) Since(holder Position) *History {
	news := &History{position: h.position, doubts: slices.Clone(h.doubts)}
	for _, last := range h.position.last {
		news.setLog(last.Writer, h.logs[last.Writer].since(holder.seenOf(last)))
	}

	return news
}
