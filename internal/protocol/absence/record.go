package absence

import (
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

const (
	// KeptFor is how long a Record keeps a member that has gone. One with a Seat stays until that is released.
	KeptFor = time.Hour
	// maxEntries leaves room for a replaced member beside each one that is away.
	maxEntries = 2 * topology.MaxMembers
)

// Record is the List of one node, which follows its Views. The zero value is empty.
type Record struct {
	mu   sync.Mutex
	view *topology.View
	list List
}

// Read returns the List with the View that it belongs to, which is nil before the first Follow.
func (r *Record) Read() (*topology.View, List) {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.view, r.list
}

// change edits a copy of the List, since readers may hold the present one.
func (r *Record) change(edit func(l *List)) List {
	r.mu.Lock()
	defer r.mu.Unlock()

	l := slices.Clone(r.list)
	edit(&l)
	r.list = l[max(len(l)-maxEntries, 0):]

	return r.list
}

// Follow takes the next View. why tells the Reason of a member that it lacks.
func (r *Record) Follow(v *topology.View, now time.Time, why func(*topology.Member) Reason) List {
	return r.change(func(l *List) {
		l.follow(r.view, v, now, why)
		r.view = v

		*l = slices.DeleteFunc(*l, func(e Entry) bool { return e.Reason != Partial && e.Seat == 0 && now.Sub(e.Since) > KeptFor })
	})
}

// Note takes the word of an operator or of discovery: event.Forgotten, Unlisted or Listed.
func (r *Record) Note(word event.Code, id string) {
	r.change(func(l *List) { l.note(word, id) })
}

// Recall takes the seats of a whole cluster, as Unseen entries, in place of those that were recalled before. They are
// not added up, since a new node may have taken another's seat in one list and not yet in the other.
func (r *Record) Recall(seats List, now time.Time) {
	r.change(func(l *List) {
		seats = slices.Clone(seats)
		if r.view != nil {
			seats.follow(nil, r.view, now, nil)
		}

		*l = slices.DeleteFunc(*l, func(e Entry) bool { return e.Reason == Unseen })
		for _, seat := range slices.Backward(seats) {
			if i := l.index(seat.ID); i < 0 {
				*l = slices.Insert(*l, 0, seat)
			} else if own := &(*l)[i]; own.Reason != Removed { // this process may never have seen it with its share
				own.Seat = max(own.Seat, seat.Seat)
			}
		}
	})
}

// ReleaseSeats gives up the Seat of each entry that isDue.
func (r *Record) ReleaseSeats(isDue func(Entry) bool) {
	r.change(func(l *List) {
		for i, e := range *l {
			if isDue(e) {
				(*l)[i].Seat = 0
			}
		}
	})
}

// follow applies the differences between two Views. old may be nil.
func (l *List) follow(old, v *topology.View, now time.Time, why func(*topology.Member) Reason) {
	if old == v {
		return
	}

	vacated := map[string]bool{}
	for i := 0; old != nil && i < old.Len(); i++ {
		m := old.Member(i)
		if next := memberOf(v, m); next == nil {
			l.depart(m, why(m), now)
			vacated[m.Addr()] = true
		} else if *next != *m && l.index(m.ID.String()) < 0 {
			*l = append(*l, carriedOn(Entry{}, m, Partial, now))
		}
	}

	// A new process may be in the View before the one that had its address is taken for dead.
	for _, m := range v.Members() {
		if memberOf(old, &m) == nil || (len(vacated) > 0 && vacated[m.Addr()]) {
			own := l.arrive(m.ID.String(), m.Addr(), m.Weight > 0)
			*l = append(*l, carriedOn(own, &m, Partial, now))
		}
	}

	for i, e := range *l {
		if e.Reason == Partial {
			(*l)[i] = carriedOn(e, memberOf(v, &e.Member), Partial, e.Since)
		}
	}
	*l = slices.DeleteFunc(*l, isOver)
}

func (l *List) depart(m *topology.Member, why Reason, now time.Time) {
	e := carriedOn(l.take(l.index(m.ID.String())), m, why, now)
	if why == Removed {
		e.Seat = 0
	}

	*l = append(*l, e)
}

// carriedOn makes the entry of a member, with what outlasts its earlier one.
func carriedOn(was Entry, m *topology.Member, why Reason, since time.Time) Entry {
	e := Entry{ID: m.ID.String(), Addr: m.Addr(), Since: since, Reason: why, Member: *m, Seat: was.Seat}
	e.Served = was.Served || m.State != topology.Joining
	if HasShare(m) || (was.Seat > 0 && m.Weight > 0) {
		e.Seat = m.Weight
	}

	return e
}

// isOver tells whether a member of the View has all that it had before, which is nothing during its first join.
func isOver(e Entry) bool {
	rejoins := e.Served && e.Member.State == topology.Joining

	return e.Reason == Partial && (HasShare(&e.Member) || (e.Seat == 0 && !rejoins))
}

// memberOf returns the entry that a View has for the ID of m, or nil. v may be nil.
func memberOf(v *topology.View, m *topology.Member) *topology.Member {
	if v == nil {
		return nil
	}

	if i, found := v.Index(m.ID); found {
		return v.Member(i)
	}

	return nil
}
