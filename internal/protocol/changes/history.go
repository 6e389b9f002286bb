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
	h.addSweep(owner, sweep{stamp, removal, scope, stamp + ClearlyLater})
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

	before := h.position
	for _, last := range other.position.last {
		seen := before.seenOf(last)
		if seen >= last.Stamp {
			continue
		}

		h.position = h.position.with(last)

		news := other.logs[last.Writer].after(seen)
		l := h.logs[last.Writer]
		l.records = append(l.records, news.records...)
		for _, s := range news.sweeps {
			l.add(s)
		}
		h.setLog(last.Writer, l)
	}

	h.position.horizon = max(before.horizon, other.position.horizon)
}

// Since returns h for a holder that is at a position: without what that holder has seen. What is left out
// becomes a floor, so the result is safe with any holder, even one that has lost the message before it.
func (h *History) Since(holder Position) *History {
	news := h.Clone()
	news.Trim(holder)

	for w, l := range news.logs {
		l.compact()
		news.logs[w] = l
	}

	return news
}
