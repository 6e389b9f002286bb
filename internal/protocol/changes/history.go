package changes

import (
	"iter"
	"slices"
)

// History is all that a copy knows of its slot. Beside it, the holder keeps any subset of the entries that
// are current at its position. The zero value has seen nothing.
type History struct {
	position Position
	// logs has every change within position: as a record, or within a floor. Its Writers are listed in position.
	logs   logs
	doubts []Doubt // in the order of their Dots, whose Writers are listed in position

	Origin
}

// Origin says where the entries of a copy come from. Learn leaves it alone: whoever joins entries knows which have stayed.
type Origin struct {
	// Born is a stamp before which no entry was set or created; 0: any may be old. Sweeps and doubts from before
	// it spare them all, without a log.
	Born Stamp

	Writer  Writer // that has opened the slot last
	Private Stamp  // the changes up to this one were made by nodes that sought no other cluster
	Loss    Loss
}

// Loss is the latest owner that has vanished with the slot.
type Loss struct {
	Process uint64 // 0: none has
	At      Stamp
	Copied  bool // a follower has taken its place
}

// Position returns which changes h has seen.
func (h *History) Position() Position { return h.position }

// Clone returns a History that shares nothing with h.
func (h *History) Clone() *History {
	clone := &History{position: h.position, doubts: slices.Clone(h.doubts), Origin: h.Origin}
	for w, l := range h.logs.all {
		clone.setLog(w, l.clone())
	}

	return clone
}

// Advance moves the owner's own stamp on, and returns it. An owner calls it when it opens the slot, and from
// time to time while it serves: a Writer whose stamp stands still is taken for ended, and forgotten in the end.
func (h *History) Advance(owner Writer, now Stamp) Stamp {
	stamp := max(now, h.position.Newest()+1, owner.Since+1)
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

	l := h.logs.of(owner)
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
	l := h.logs.of(w)
	l.add(s)
	h.setLog(w, l)
}

// Learn takes the position, log and doubts of other, where h lacks them. The holder must remove the entries
// that other outdates in the same step, with a Judge that it has made before.
func (h *History) Learn(other *History) {
	h.doubts = uniteDoubts(h, other)

	for _, last := range other.position.last {
		news := other.unseenBy(h.position, last)

		l := h.logs.of(last.Writer)
		l.records = append(l.records, news.records...)
		l.end = max(l.end, news.end)
		for _, s := range news.sweeps {
			l.add(s)
		}
		h.setLog(last.Writer, l)
	}

	h.position = h.position.joined(other.position)
}

// unseenBy returns the changes of one Writer that h has and a holder lacks. last is from h's position.
func (h *History) unseenBy(holder Position, last Dot) log {
	return h.logs.of(last.Writer).after(holder.seenOf(last))
}

// HasNewsFor tells whether Learn would give another History a record, a sweep or a doubt.
func (h *History) HasNewsFor(other *History) bool {
	for _, last := range h.position.last {
		if !h.unseenBy(other.position, last).isEmpty() {
			return true
		}
	}

	isNew := func(d Doubt) bool {
		_, has := findDoubt(other.doubts, d.At)
		return !has
	}
	return slices.ContainsFunc(h.doubtsNotEndedBy(other), isNew)
}

// HasChangesBefore tells whether h has records or sweeps from before a stamp that another History has not seen.
func (h *History) HasChangesBefore(stamp Stamp, other *History) bool {
	return slices.ContainsFunc(h.position.last, func(last Dot) bool { return !h.unseenBy(other.position, last).upTo(stamp - 1).isEmpty() })
}

// WithoutLast returns a History that shares its log with h, and has not seen the records of the last moments of a
// process. Of the sweeps in united, which has learned h, it has seen the same.
func (h *History) WithoutLast(process uint64, span Stamp, united *History) *History {
	view := *h
	for i, last := range h.position.last {
		if last.Writer.Process != process {
			continue
		}

		swept := log{sweeps: united.logs.of(last.Writer).upTo(last.Stamp).sweeps}.newest()
		view.position.last = slices.Clone(view.position.last)
		view.position.last[i].Stamp = max(last.Stamp-span, swept, last.Writer.Since)
	}
	return &view
}

// IsRelatedTo tells whether two histories list a common process. Those of different clusters do not.
func (h *History) IsRelatedTo(other *History) bool {
	return slices.ContainsFunc(h.position.last, func(own Dot) bool {
		return slices.ContainsFunc(other.position.last, func(last Dot) bool { return last.Writer.Process == own.Writer.Process })
	})
}

// Equal tells whether two histories can take each other's place.
func (h *History) Equal(other *History) bool {
	sameLog := func(a, b writerLog) bool {
		return (a.writer == b.writer) && (a.end == b.end) && slices.Equal(a.sweeps, b.sweeps) && slices.Equal(a.records, b.records)
	}
	return (h.Origin == other.Origin) && h.position.equal(other.position) && slices.Equal(h.doubts, other.doubts) &&
		slices.EqualFunc(h.logs, other.logs, sameLog)
}

// SharePosition lets h use the memory of another's position, if that is the same.
func (h *History) SharePosition(other *History) {
	if h.position.equal(other.position) {
		h.position = other.position
	}
}

// Records yields the records from a stamp on, in no order.
func (h *History) Records(from Stamp) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		for _, l := range h.logs.all {
			for _, r := range l.after(from - 1).records {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// Len is the number of records.
func (h *History) Len() (records int) {
	for _, l := range h.logs.all {
		records += len(l.records)
	}
	return records
}

// LastRemoval returns the stamp of the latest flush of a scope, or of all keys; 0 if the log has none.
func (h *History) LastRemoval(scope Scope) Stamp {
	return h.lastSweep(func(s sweep) bool { return (s.kind == removal) && ((s.scope == scope) || (s.scope == Everything)) })
}

// LastFloor returns the stamp of the latest change that the log cannot name; 0 if there is none.
func (h *History) LastFloor() Stamp { return h.lastSweep(isFloor) }

func (h *History) lastSweep(chosen func(sweep) bool) (last Stamp) {
	for _, l := range h.logs.all {
		for _, s := range l.sweeps {
			if chosen(s) {
				last = max(last, s.stamp)
			}
		}
	}
	return last
}
