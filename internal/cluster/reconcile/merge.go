package reconcile

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// untoldFor is how long a change takes at most to reach a linked cluster, while the link is up.
const untoldFor = 5 * time.Second

// Meeting is what a new owner knows when it opens a slot.
type Meeting struct {
	Writer changes.Writer // the owner, from now on; its Since is above all stamps of the copies
	Copies []Copy
	Lost   []changes.Writer // that have asked for the slot and vanished: see Loss

	// Flushes are those that the owner has just had. Clients flush one node after the other.
	Flushes []changes.Removal

	// FlushWithin is the time in which a flush reaches all nodes.
	FlushWithin Stamp

	// Purges are the recent ones of any slot. They stand in for those that a log has lost.
	Purges []changes.Removal

	Runs    func(process uint64) bool
	Cleared func(changes.Doubt) bool // by what the owner knows of its members

	Rechecking bool // the owner may have been away, so a copy that is Live proves nothing
	StartsAll  bool // no member has seen the owner restart
	FadeCopies bool // the followers of a crashed owner fade
	ShowsFiles bool // entries from a warm file fade where they would be withheld
	Linked     bool // entries may have come from another cluster, and are then as old as they are there
}

// Outcome is the result of a Merge.
type Outcome struct {
	History *changes.History

	// Judges has one for the entries of each copy; nil if none of them stays.
	Judges []*changes.Judge

	// Guessed says of each copy that it loses entries because nobody can name the changes that it has missed.
	Guessed []bool

	// Vanished is an owner that has ended without a handover, and whose end is news; 0: there is none.
	Vanished uint64

	// TookOver says that its followers take its place, and may lack its last changes.
	TookOver bool
}

// merge is a Merge under way.
type merge struct {
	*Meeting
	Outcome

	now   Stamp
	views []*changes.History // of the copies, with the births that count here
	gone  []bool             // copies whose entries all go, whatever their judges say
}

// Merge unites the copies of a slot.
func Merge(meeting *Meeting) Outcome {
	m := merge{Meeting: meeting, now: meeting.Writer.Since + 1, gone: make([]bool, len(meeting.Copies))}

	m.unite()
	m.noteLosses()
	m.History = WithoutDoubts(m.History, func(d changes.Doubt) bool { return m.Cleared(d) || m.isReplaced(d) })
	m.judge()

	doubted := m.settleDoubts()
	flushed := m.applyFlushes()
	if doubted || flushed {
		m.judge()
	}

	m.noteOrigin()
	return m.Outcome
}

// rankOf orders the copies for changes.Unite. If two are each behind a floor of the other, the later one goes, and the
// earlier one fades. So what must never be served in doubt comes last. An owner comes before its followers, whose logs are shorter.
func rankOf(c Copy) int {
	switch {
	case c.Has(Foreign):
		return 4
	case c.Has(Live):
		return 0
	case c.Has(Passed) && c.Has(Lent|Stored):
		return 3
	case c.Has(Stored):
		return 2
	case c.Has(Served) && !c.Has(Passed):
		return 0
	}
	return 1
}

func (m *merge) unite() {
	order := make([]int, len(m.Copies))
	m.views = make([]*changes.History, len(m.Copies))
	for i, c := range m.Copies {
		order[i] = i
		m.views[i] = c.History
		switch {
		case c.Entries == 0:
			m.views[i] = bornAt(c.History, math.MaxInt64)
		case m.Linked && c.Has(Served):
			m.views[i] = bornAt(c.History, 0)
		}
	}

	slices.SortStableFunc(order, func(i, j int) int {
		a := m.Copies[i]
		b := m.Copies[j]
		return cmp.Or(cmp.Compare(rankOf(a), rankOf(b)), cmp.Compare(b.Entries, a.Entries))
	})
	ordered := make([]*changes.History, len(order))
	for place, i := range order {
		ordered[place] = m.views[i]
	}

	m.History = changes.Unite(m.Writer, m.now, ordered...)
	m.History.Writer = m.Writer
}

// bornAt returns a History that shares its log with h.
func bornAt(h *changes.History, born Stamp) *changes.History {
	view := *h
	view.Born = born
	return &view
}

// noteLosses applies rule 10 to the owners that have vanished.
func (m *merge) noteLosses() {
	for _, c := range m.Copies {
		if c.History.Loss.At > m.History.Loss.At {
			m.History.Loss = c.History.Loss
		}
	}
	if m.hasOwnCopy(m.History.Loss.Process) { // it was only away
		m.History.Loss = changes.Loss{}
	}

	// If an owner had vanished since, the copy that is served in its place would say so.
	if !m.Rechecking && m.anyHas(Live) {
		return
	}

	for _, w := range m.Lost {
		m.noteLost(w)
	}
	for _, c := range m.Copies {
		m.noteFollower(c)
	}
	m.History.Advance(m.Writer, m.now)
}

// isReplaced tells whether a doubt awaits an owner whose follower has taken over as it was. A file that has followed
// that owner a little further lacks no more than the follower.
func (m *merge) isReplaced(d changes.Doubt) bool {
	loss := m.History.Loss
	return (d.Cause == changes.Vanished) && (d.At.Writer.Process == loss.Process) && loss.Copied && !m.FadeCopies
}

func (m *merge) anyHas(some Marks) bool {
	return slices.ContainsFunc(m.Copies, func(c Copy) bool { return c.Has(some) })
}

// hasOwnCopy tells whether a process has brought the copy that it served.
func (m *merge) hasOwnCopy(process uint64) bool {
	return slices.ContainsFunc(m.Copies, func(c Copy) bool { return c.Has(Served) && (c.History.Writer.Process == process) })
}

// noteLost is for a process that a member has agreed to. It need not have opened the slot.
func (m *merge) noteLost(w changes.Writer) {
	if m.History.HasFollowed(w) {
		return
	}

	informed := m.anyHas(Informed)
	m.lose(w.Process, informed)
	if !informed || m.FadeCopies {
		m.History.Await(w)
	}
}

// noteFollower is for a copy whose owner may have gone on after its position.
func (m *merge) noteFollower(c Copy) {
	w := c.History.Writer
	if c.Has(Served|Stored) || (w.Process == 0) || m.Runs(w.Process) {
		return
	}

	// A later owner has judged that loss already.
	continues := func(o Copy) bool {
		return (o.History.Position().Last(w) > 0) && ((o.History.Writer != w) || o.Has(Served))
	}
	if slices.ContainsFunc(m.Copies, continues) {
		return
	}

	anyFollowerIs := func(some Marks) bool {
		return slices.ContainsFunc(m.Copies, func(o Copy) bool { return o.Has(some) && (o.History.Writer == w) })
	}
	sealed := anyFollowerIs(Sealed)
	left := c.Has(Passed) && !anyFollowerIs(Informed|Sealed) // the owner has gone on without it

	tookOver := m.TookOver
	m.lose(w.Process, !left)
	m.TookOver = tookOver || (!sealed && !left)
	if left || (m.FadeCopies && !sealed) {
		m.History.Await(changes.Writer{Process: w.Process, Since: m.History.Position().Last(w) + 1})
	}
}

func (m *merge) lose(process uint64, copied bool) {
	m.Vanished = process
	m.TookOver = m.TookOver || copied
	m.History.Loss = changes.Loss{Process: process, At: m.now, Copied: copied}
}

func (m *merge) judge() {
	m.Judges = make([]*changes.Judge, len(m.Copies))
	m.Guessed = make([]bool, len(m.Copies))
	for i, c := range m.Copies {
		if c.Entries == 0 {
			continue
		}

		// The owner that it has replaced may not have told the other cluster of its last changes, and old values
		// may have come back from there.
		view := m.views[i]
		if replaced := c.History.Loss.Process; m.Linked && c.Has(Served) && (replaced != 0) && m.hasOwnCopy(replaced) {
			view = view.WithoutLast(replaced, Span(untoldFor), m.History)
		}

		judge := view.JudgedBy(m.History)
		if !c.Has(Served) {
			judge.RenewSeen(c.History)
		}

		m.Guessed[i] = m.gone[i] || judge.Guesses()
		if !m.gone[i] && !judge.OutdatesAll() {
			m.Judges[i] = judge
		}
	}
}

// settleDoubts decides for each doubt whether its entries fade, are withheld or go. It reports whether any concerns an entry.
func (m *merge) settleDoubts() (concerns bool) {
	for _, d := range m.History.Doubts() {
		concerned := m.concernedBy(d)
		if len(concerned) == 0 {
			m.setDoubt(d.At, true, 0)
			continue
		}

		concerns = true
		m.settle(d, concerned)
	}

	if concerns {
		m.applyPurges()
	}
	return concerns
}

// concernedBy returns the copies that may have entries from before a doubt.
func (m *merge) concernedBy(d changes.Doubt) (concerned []int) {
	for i, c := range m.Copies {
		if (m.Judges[i] != nil) && !m.gone[i] && (c.History.Born < d.Before()) {
			concerned = append(concerned, i)
		}
	}
	return concerned
}

func (m *merge) settle(d changes.Doubt, concerned []int) {
	// What an earlier owner has left is not worth that the slot fades.
	if d.Cause == changes.Vanished {
		concerned = m.drop(concerned, func(c Copy) bool { return c.Has(Passed) && !c.Has(Live|Informed|Stored) })
	}

	isFile := func(i int) bool { return m.Copies[i].Has(Stored) && !m.ShowsFiles }
	hasFile := slices.ContainsFunc(concerned, isFile)
	hides := (d.Hides && (d.Due != 0)) || (hasFile && (d.Cause != changes.Standstill))
	switch {
	case hides && (d.Cause == changes.Unlisted) && (d.Due == 0): // nothing could clear it
		m.History.Enforce(m.Writer, m.now, d.At)
		return
	case hides && (d.Cause == changes.Stop) && m.wouldHideOthers(d):
		m.History.Enforce(m.Writer, m.now, d.At)
		return
	case hides && m.wouldHideOthers(d):
		concerned = m.drop(concerned, m.isHidden)
		hides = false
	}

	due := d.Due
	if (due == 0) || (hides != d.Hides) {
		due = DueOf(hides, m.now)
	}
	if len(concerned) == 0 {
		m.setDoubt(d.At, true, 0)
	} else {
		m.setDoubt(d.At, hides, due)
	}
}

// drop gives up the entries of some copies, and returns the others.
func (m *merge) drop(copies []int, goes func(Copy) bool) []int {
	return slices.DeleteFunc(copies, func(i int) bool {
		m.gone[i] = goes(m.Copies[i])
		return m.gone[i]
	})
}

// wouldHideOthers tells whether entries that are being served could not be told from those that a doubt hides.
func (m *merge) wouldHideOthers(d changes.Doubt) bool {
	// In a start of all, the others have just come from files too. They can wait a moment for this one.
	// So can what a newcomer has brought.
	startsAll := m.StartsAll && (d.Cause == changes.Stop) && !m.anyHas(Foreign)

	for i, c := range m.Copies {
		isUnrelated := func(file Copy) bool { return m.isHidden(file) && !file.History.IsRelatedTo(c.History) }
		isHosts := func(file Copy) bool {
			return m.isHidden(file) && !file.Has(Foreign) && c.History.YieldsTo(file.History)
		}
		mayWait := (startsAll && !slices.ContainsFunc(m.Copies, isUnrelated)) || slices.ContainsFunc(m.Copies, isHosts)

		shown := (m.Judges[i] != nil) && !m.gone[i] && !m.isHidden(c)
		if shown && (((c.History.Born < d.Before()) && !mayWait) || (c.History.LastFloor() >= d.Before())) {
			return true
		}
	}
	return false
}

// isHidden tells whether a copy has come with entries that no client could read.
func (m *merge) isHidden(c Copy) bool {
	return c.Has(Stored) || (FadeOf(c.History, m.now).Withheld != 0)
}

func (m *merge) setDoubt(at changes.Dot, hides bool, due Stamp) {
	m.History.EditDoubts(func(d *changes.Doubt) {
		if d.At == at {
			d.Hides = hides
			d.Due = due
		}
	})
}

// applyPurges removes from entries in doubt what an operator has purged: the record of that may have vanished.
func (m *merge) applyPurges() {
	for _, p := range m.Purges {
		missed := func(c Copy) bool { return (c.Entries > 0) && (c.History.Born < p.Stamp) }
		if slices.ContainsFunc(m.Copies, missed) && (m.History.LastRemoval(p.Scope) < p.Stamp) {
			m.History.Remove(m.Writer, m.now, p.Scope, p.Stamp)
		}
	}
}

// applyFlushes empties a slot that arrives from a node which the owner's flush has yet to reach. It reports whether it has.
// Followers have no say: their owner may have had the flush, and the writes since would go for nothing.
func (m *merge) applyFlushes() (applied bool) {
	for _, f := range m.Flushes {
		missed := func(c Copy) bool { return c.Has(Served) && !c.Has(Foreign) && (c.Entries > 0) }
		if slices.ContainsFunc(m.Copies, missed) && (m.History.LastRemoval(f.Scope) < f.Stamp-m.FlushWithin) {
			m.History.Remove(m.Writer, m.now, f.Scope, f.Stamp)
			applied = true
		}
	}
	return applied
}

// noteOrigin describes the entries that stay.
func (m *merge) noteOrigin() {
	h := m.History
	h.Born = h.Position().Newest()
	public := Stamp(math.MaxInt64)
	for i, c := range m.Copies {
		if m.Judges[i] != nil {
			h.Born = min(h.Born, c.History.Born)
		}

		h.Private = max(h.Private, c.History.Private)
		if (c.History.Private == 0) && ((c.History.Len() > 0) || (c.History.LastFloor() > 0)) {
			public = min(public, c.History.Writer.Since)
		}
	}
	h.Private = min(h.Private, public)
}
