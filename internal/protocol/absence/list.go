package absence

import (
	"maps"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/event"
)

// List has at most one entry for each ID, the oldest first. It never changes once it has been handed out.
type List []Entry

// Replay makes the List that follows from events, which are in order of time. before has the IDs of the members that
// were there before the first, by address. Each new process records a join of those too, which replaces nobody.
func Replay(before map[string]string, events []event.Event) (l List) {
	present := map[string]string{} // IDs by address
	maps.Copy(present, before)

	for _, e := range events {
		switch e.Code {
		case event.Left, event.Dead:
			// The join of a new process may be recorded before the end of the one that had its address.
			if next := present[e.Addr]; next != "" && next != e.Node {
				l.undoReplacement(next)
				continue
			}

			delete(present, e.Addr)
			was := l.take(l.index(e.Node))
			l = append(l, Entry{ID: e.Node, Addr: e.Addr, Since: time.UnixMilli(e.AtMS), Reason: ReasonOf(e), ReplacedBy: was.ReplacedBy})
		case event.Joined:
			if present[e.Addr] != e.Node { // members may tell of one join at different times
				l.arrive(e.Node, e.Addr, true)
			}
			present[e.Addr] = e.Node
		case event.Forgotten, event.Unlisted, event.Listed:
			l.note(e.Code, e.Node)
		}
	}

	return l
}

// Find returns the entry of an ID, or the zero Entry.
func (l List) Find(id string) Entry {
	if i := l.index(id); i >= 0 {
		return l[i]
	}

	return Entry{}
}

func (l List) index(id string) int {
	return slices.IndexFunc(l, func(e Entry) bool { return e.ID == id })
}

// take removes an entry and returns it. For -1 it returns the zero Entry.
func (l *List) take(i int) (e Entry) {
	if i >= 0 {
		e = (*l)[i]
		*l = slices.Delete(*l, i, i+1)
	}

	return e
}

// arrive ends the absence of a member that has entered the View, or else lets it replace another, since a restart
// without a data directory looks like a new node. It returns the entry that the member carries on.
func (l *List) arrive(id, addr string, hasWeight bool) Entry {
	i := l.index(id)
	if i < 0 {
		i = slices.IndexFunc(*l, func(e Entry) bool { return e.Addr == addr && e.Reason != Partial })
	}

	own := l.take(i)
	if i >= 0 && own.ReplacedBy == "" {
		return own
	}

	if other := l.vacancy(hasWeight); other != nil {
		own.Seat = other.Seat
		other.Seat = 0
		other.ReplacedBy = id
	}

	return own
}

// vacancy returns the entry that a new member most likely replaces, or nil. That is the latest, because a node that
// restarts is back sooner than one that is in trouble. One that nobody expects is taken only if there is no other.
func (l List) vacancy(hasWeight bool) (unexpected *Entry) {
	for i := range slices.Backward(l) {
		switch e := &l[i]; {
		case !e.IsVacant(), e.Reason == Removed, e.Seat > 0 && !hasWeight:
		case !e.Forgotten && !e.Unlisted:
			return e
		case unexpected == nil:
			unexpected = e
		}
	}

	return unexpected
}

func (l List) undoReplacement(by string) {
	if i := slices.IndexFunc(l, func(e Entry) bool { return e.ReplacedBy == by }); i >= 0 {
		l[i].ReplacedBy = ""
	}
}

// note takes the word of an operator or of discovery. It holds for the present absence only.
func (l List) note(word event.Code, id string) {
	switch i := l.index(id); {
	case i < 0 || l[i].Reason == Partial:
	case word == event.Forgotten:
		l[i].Forgotten = true
	default:
		// A discovery that checks health drops every crashed node, and members of earlier releases pass that on.
		l[i].Unlisted = word == event.Unlisted && l[i].Reason == Stopped
	}
}
