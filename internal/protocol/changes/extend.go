package changes

import (
	"cmp"
	"slices"
)

// Changes is what one Writer has done to a slot. The engine keeps them in this form while they are made,
// since a History would allocate for each.
type Changes struct {
	Records  []Record // in no order
	Removals []Removal
	Floor    Stamp // the latest change that those lack; 0: there is none

	// Missed is how far the floor reaches for a copy that is behind it, if that is beyond Floor. A change that has found
	// no key raises only this: it does not concern the followers, who lack that key too.
	Missed Stamp
}

// Removal is a flush or a purge.
type Removal struct {
	Scope Scope
	Stamp Stamp
	Reach Stamp // its time, if the clock has jumped since; otherwise 0
}

// Extend moves the position of a Writer on to a stamp, and takes the changes that h has not seen. It sorts their records.
//
// A follower can have applied a change that is beyond its position. That counts as made at the position.
func (h *History) Extend(w Writer, upTo Stamp, c Changes) {
	seen := max(h.position.Last(w), w.Since)
	if upTo <= seen {
		return
	}
	h.position = h.position.with(Dot{w, upTo})

	l := h.logs.of(w)
	slices.SortFunc(c.Records, func(a, b Record) int { return cmp.Compare(a.Stamp, b.Stamp) })
	for _, r := range (log{records: c.Records}).after(seen).records {
		r.Stamp = min(r.Stamp, upTo)
		l.records = append(l.records, r)
	}

	// However low it is, a floor concerns the copies that have never followed this Writer.
	if stamp := min(max(c.Floor, w.Since+1), upTo); (c.Floor > 0) && ((max(stamp, c.Missed) > seen) || (stamp == w.Since+1)) {
		l.add(floorAt(stamp, floor, Everything).reaching(min(c.Missed, upTo)))
	}

	for _, r := range c.Removals {
		if stamp := min(r.Stamp, upTo); stamp > seen {
			l.add(floorAt(stamp, removal, r.Scope).reaching(min(r.Reach, upTo)))
		}
	}
	h.setLog(w, l)
}

// Remove records that the keys of a scope go which were set or created before a stamp. It is for a flush that the
// owner has had before it opened the slot.
func (h *History) Remove(owner Writer, now Stamp, scope Scope, before Stamp) {
	stamp := h.Advance(owner, now)
	h.addSweep(owner, sweep{stamp: stamp, kind: removal, scope: scope, before: min(before, stamp)})
}

// RenewUnlisted records that a Writer may have renewed keys which the log does not name.
func (h *History) RenewUnlisted(w Writer) {
	if last := h.position.Last(w); last > 0 {
		h.addSweep(w, floorAt(last, renewalFloor, Everything))
	}
}

// Redate makes the changes of a process so much later, after its clock has jumped by that. Their ages stay the same.
// A value that began before a Doubt stays in it.
func (h *History) Redate(process uint64, by Stamp) {
	for _, last := range h.position.last {
		l := h.logs.of(last.Writer)
		if (last.Writer.Process != process) || l.isEmpty() {
			continue
		}

		for i := range l.records {
			r := &l.records[i]
			if (r.Kind <= Created) && slices.ContainsFunc(h.doubts, func(d Doubt) bool { return r.Stamp < d.before }) {
				r.Kind = Changed
			}
			r.Stamp += by
		}

		// The stamp of a sweep stays, or those who have seen it would be behind it again.
		for i := range l.sweeps {
			if s := &l.sweeps[i]; s.before > s.stamp+1 {
				s.before += by
			}
		}

		h.position = h.position.with(Dot{last.Writer, last.Stamp + by})
		h.setLog(last.Writer, l)
	}
}

// End says that the process with this History stops at a stamp. Whatever is set afterwards is clearly later than its
// changes. Otherwise the first two seconds of its stand-in, or of the next start, would count for nothing.
func (h *History) End(at Stamp) {
	for i := range h.logs {
		l := &h.logs[i]
		l.end = cmp.Or(l.end, at)
		for j := range l.sweeps {
			l.sweeps[j].before = min(l.sweeps[j].before, at+1)
		}
	}
}

// Void takes the private changes, the floors and the flushes out of the History of a newcomer, which was another cluster
// until now. They were not meant for its host. But they still concern the newcomer's own copies, which all list its first
// Writer. isPurge tells a purge from a flush.
func (h *History) Void(isPurge func(Scope) bool) {
	for _, last := range h.position.last {
		l := h.logs.of(last.Writer)
		public := l.after(h.Private).clone()
		public.sweeps = slices.DeleteFunc(public.sweeps, func(s sweep) bool {
			return (s.kind != renewalFloor) && ((s.kind != removal) || !isPurge(s.scope))
		})
		if (len(public.records) == len(l.records)) && (len(public.sweeps) == len(l.sweeps)) {
			continue
		}

		newest := l.newest()
		public.add(sweep{stamp: newest, kind: voided, before: newest + 1, lost: h.position.last[0].Writer})
		h.setLog(last.Writer, public)
	}
	h.Private = 0
}

// YieldsTo tells whether h has voided changes that another History has never heard of. If both copies have an
// entry of a key, it is the other's that counts.
func (h *History) YieldsTo(other *History) bool {
	isVoided := func(s sweep) bool { return (s.kind == voided) && (other.position.Last(s.lost) == 0) }
	return h.lastSweep(isVoided) > 0
}
