package ledger

import "time"

const (
	// minGarbage is by how much the runtime must have grown, or the buffers shrunk, for another
	// collection to be of use.
	minGarbage = 2 * Step
	// pauseFactor is how many times the duration of a collection passes before Balance asks for the next.
	pauseFactor = 10
	// recheckAfter is when memory that displaces entries is collected, though nothing says that it
	// has become garbage. It also bounds the pause.
	recheckAfter = 10 * time.Second
	// mostRechecksInVain bounds how often that time doubles while such collections free nothing for the entries.
	mostRechecksInVain = 5
	// grace is how long the process may be above its limit, waiting for the next collection, before
	// garbage counts like everything else.
	grace = 2 * time.Second
	// tightEvery is how often an idle heap is looked at if it could outgrow the limit before its
	// next collection, and roomyEvery how often otherwise.
	tightEvery = time.Second
	roomyEvery = time.Minute
	// Garbage is returned when the entries have grown or shrunk by bulkChange and then kept their
	// size for settleAfter. An idle process makes no collection that would do it.
	bulkChange  = 4 * Step
	settleAfter = 400 * time.Millisecond
)

// meter is what a Ledger knows about the memory that nobody has booked.
type meter struct {
	rest   int64     // what counts
	found  int64     // what Balance found after its last collection
	seen   int64     // what the process held at the last Balance
	within time.Time // when it was last seen within its limit

	collected time.Time     // the end of the last collection
	took      time.Duration // its duration
	left      int64         // the least that the runtime has held since
	peak      int64         // the most that buffers have
	inVain    int           // collections in a row that have left the rest as it was

	unused int64     // by the entries, at the last Balance
	moved  time.Time // when that last changed; zero before the first
	tidied int64     // what it was after the last bulk change
}

// Balance measures the rest, and returns when the entries have made room for all bookings, or have got
// back what is free again. It says how long the next call can wait if nothing changes and no collection
// runs. One goroutine calls it, which holds no shard.
func (l *Ledger) Balance() (patience time.Duration) {
	defer l.o.Entries.FitOutside()
	l.mu.Lock()
	defer l.mu.Unlock()

	patience = roomyEvery
	resident := int64(0)
	if l.o.Process != nil {
		patience = l.measure()
		resident = min(l.outside, l.excess(0))
	}
	if l.awaited {
		resident = l.outside
	}

	owed := l.owed()
	l.setOutside(max(owed, resident))
	l.awaited = false

	if resident > owed || l.sum().booked > 0 {
		return 0
	}
	return patience
}

// measure brings the rest up to date.
func (l *Ledger) measure() (patience time.Duration) {
	m := &l.meter
	held := l.held()
	m.rest = max(min(m.rest, l.measureRest()), l.leastRest())

	room := l.o.Grant + max(l.owed(), l.outside, l.o.Entries.Vacant()) - held
	givenBack := !l.awaited && min(l.outside, l.excess(0)) > l.owed()
	// Memory that displaces nothing, and that a collection has found in use, is left alone.
	doubtful := l.beyondGarbageRoom(held) && (l.o.Entries.Full() || held >= m.left+minGarbage || l.countBuffers() <= m.peak-minGarbage)
	if room < 0 || givenBack || l.countBuffers() <= m.peak-minGarbage || !l.o.Entries.Full() {
		m.inVain = 0
	}
	since := time.Since(m.collected)
	wanted := room < 0 || givenBack || (doubtful && since >= recheckAfter<<m.inVain)
	bulk := m.bulkChanged(l.o.Entries.Unused())

	switch {
	case bulk && time.Since(m.moved) >= settleAfter:
		l.recount()
		l.recount() // a sync.Pool keeps its contents for one collection
		m.tidied = m.unused
	case wanted && since >= min(pauseFactor*m.took, recheckAfter):
		before := m.rest
		l.recount()
		m.noteRecheck(since, before)
	case room >= 0:
		m.found = min(m.found, l.measureRest())
		m.within = time.Now()
	case time.Since(m.within) > grace:
		m.rest = l.measureRest()
	}

	grown := round(held) > round(m.seen)
	m.seen = held
	switch {
	case wanted || bulk || grown:
		return 0
	case room < l.o.Process.Growth():
		return tightEvery
	case held > l.o.Grant:
		return recheckAfter
	}
	return roomyEvery
}

// beyondGarbageRoom reports whether the process holds more than its grant, and not merely garbage that has its room.
func (l *Ledger) beyondGarbageRoom(held int64) bool {
	room := l.accounts[Garbage].total()

	return held > l.o.Grant && (held > l.o.Grant+room || l.overGrant() > room)
}

// noteRecheck makes the next collection on suspicion wait longer, if this one has found the rest as it was.
func (m *meter) noteRecheck(waited time.Duration, before int64) {
	if waited < recheckAfter || max(m.found-before, before-m.found) >= minGarbage {
		m.inVain = 0
		return
	}

	m.inVain = min(m.inVain+1, mostRechecksInVain)
}

// bulkChanged notes what the entries leave unused, and reports whether they have grown or shrunk
// much since m.tidied. The start counts as such a change.
func (m *meter) bulkChanged(unused int64) bool {
	if m.moved.IsZero() {
		m.tidied = -bulkChange
	}
	if unused != m.unused || m.moved.IsZero() {
		m.unused = unused
		m.moved = time.Now()
	}
	return max(unused-m.tidied, m.tidied-unused) >= bulkChange
}

// recount measures the rest after a collection, during which others may book.
func (l *Ledger) recount() {
	began := time.Now()
	l.mu.Unlock()
	l.o.Process.Collect()
	l.mu.Lock()
	l.noteCollection(began)

	// A rise beyond the grant counts when two collections in a row have found it: one may have met
	// a reply on its way out.
	m := &l.meter
	found := l.measureRest()
	m.rest = min(found, max(m.rest, m.found, l.o.Grant-l.sum().total()))
	m.found = found
	m.within = m.collected
}

// tidy reports whether the runtime holds next to no garbage, and collects for that. Unless it must,
// it spends at most half of the time on collections. Others who ask for memory wait meanwhile.
func (l *Ledger) tidy(must bool) bool {
	m := &l.meter
	held := l.o.Process.Held()
	m.left = min(m.left, held)
	if held < m.left+minGarbage && l.countBuffers() > m.peak-minGarbage {
		return true
	}
	if !must && time.Since(m.collected) < m.took {
		return false
	}

	began := time.Now()
	l.o.Process.Collect()
	l.noteCollection(began)
	return true
}

func (l *Ledger) noteCollection(began time.Time) {
	l.meter.collected = time.Now()
	l.meter.took = time.Since(began)
	l.meter.left = l.o.Process.Held()
	l.meter.peak = l.countBuffers()
}

// measureRest returns what the process holds beyond the bookings, with its garbage. Nobody knows how much
// of an open booking is allocated, so the present figure stands as long as some amount explains it.
func (l *Ledger) measureRest() int64 {
	all := l.sum()
	most := l.held() - all.held
	return max(min(l.meter.rest, most), most-all.booked, l.leastRest())
}

// leastRest lets a measure correct the booking of connections, which is a rough estimate.
func (l *Ledger) leastRest() int64 { return l.o.Base - l.accounts[Connections].held }

// lacks reports whether n more bytes may take the process above its limit. Only half of what the
// entries leave counts as free, since they may grow meanwhile.
func (l *Ledger) lacks(n int64) bool {
	return l.o.Process != nil && l.excess(n) > max(l.outside, l.o.Entries.Vacant()/2)
}

// excess is by how much the process would exceed its grant with n more bytes.
func (l *Ledger) excess(n int64) int64 { return round(l.held() + n - l.o.Grant) }

func (l *Ledger) held() int64 { return l.o.Process.Held() + l.mapped.Load() }
