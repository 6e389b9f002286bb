package changes

import "slices"

// The model takes these steps on a History. In a node, the engine takes them on its own log and entries.

// Since returns h for a holder that is at a position: without what that holder has seen. What is left out
// becomes a floor, so the result is safe with any holder, even one that has lost the message before it.
//
// The zero Position leaves nothing out. An agreement needs that, since the new owner judges other copies too.
func (h *History) Since(holder Position) *History {
	news := &History{position: h.position, doubts: slices.Clone(h.doubts), Origin: h.Origin}
	for _, last := range h.position.last {
		news.setLog(last.Writer, h.logs.of(last.Writer).since(holder.seenOf(last)))
	}

	return news
}

// Doubted returns the Judge that tells which entries of h's holder fade or are hidden.
func (h *History) Doubted() *Judge {
	j := &Judge{doubts: h.Doubts(), born: h.Born}
	j.readBeginnings(h, new(History))

	return j
}

// Fade marks the entries that the owner has now in a scope. It removes them little by little, and then calls Enforce.
func (h *History) Fade(owner Writer, now Stamp, scope Scope) Dot {
	return h.doubt(owner, now, Doubt{Scope: scope, before: notBegun})
}

// Show lets the entries that a Doubt hides be served, and fade. The Doubt keeps its name, so whatever would
// have ended it still does.
func (h *History) Show(at Dot) {
	if i, has := findDoubt(h.doubts, at); has {
		h.doubts[i].Hides = false
	}
}

// TrimRenewals is Trim for renewals alone. A copy that is behind them keeps its entries, and must ask for
// their deadlines.
func (h *History) TrimRenewals(upTo Position) {
	h.eachLog(upTo, func(l *log, stamp Stamp) {
		l.trimRecords(stamp, Everything, func(r Record) bool { return r.Kind == Renewed })
	})
}

// TrimUnclassed is Trim for the records of keys without a class, so that a bulk job costs no key that has one.
// The scope must have each key that had no class when one of these records was made.
func (h *History) TrimUnclassed(upTo Position, unclassed Scope) {
	h.eachLog(upTo, func(l *log, stamp Stamp) {
		l.trimRecords(stamp, unclassed, func(r Record) bool { return !r.Class })
	})
}

// since returns a copy of the part above a stamp, with one floor for the rest. Its cost is that of the part.
func (l log) since(stamp Stamp) log {
	news := l.after(stamp).clone()
	news.compact()

	if leftOut := l.upTo(stamp).newest(); leftOut > 0 {
		news.add(floorAt(leftOut, floor, Everything))
	}

	return news
}
