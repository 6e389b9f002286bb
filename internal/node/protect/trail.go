package protect

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// A store does not say which miss it answers, yet only that tells whether its value is older than a
// delete. The connection usually tells. Where it does not, as with pools, shared connections and proxies,
// a store is taken for overtaken if it can be: that costs a load, and the opposite an old value.

const (
	// maxTrail bounds the misses, and the deletes, that are told apart for one key.
	maxTrail = 32
	// A delete so many ms before the same connection writes a collection is a part of that fill.
	fillsWithin = 250
)

// Caller is the connection that a command came from. The zero value is an unknown one.
type Caller struct {
	id    uint64
	proxy bool // it stands for many clients
}

// CallerOf returns the caller behind a session, which may be nil.
func CallerOf(s *server.Session) Caller {
	if s == nil {
		return Caller{}
	}
	return Caller{id: s.ID(), proxy: s.Reading() != protection.Waits}
}

// is reports whether two commands are known to be from one client.
func (c Caller) is(other Caller) bool { return c == other && c.direct() }

func (c Caller) direct() bool { return c.id != 0 && !c.proxy }

// moment is a miss, a delete or a store.
type moment struct {
	by    Caller
	at    int64
	order uint64 // among all moments of the node, many of which share a millisecond; never 0
}

func (s *Service) moment(by Caller, now int64) moment { return moment{by, now, s.order.Add(1)} }

// openMiss is a miss that no store has answered.
type openMiss struct {
	moment
	more    int    // further misses that it stands for
	suspect uint64 // the order of a delete that overtook a miss with which this one may have been confused
}

// trail is the open misses of a key and the deletes since, each the oldest first.
type trail struct {
	misses  []openMiss
	deletes []moment
	mixed   bool // a store came on a connection that had not missed, so connections prove nothing
}

// origin is what is known of the miss that a store answers.
type origin struct {
	loaded      bool   // there is one
	stranger    bool   // the store came on another connection, as with a pool
	sure        bool   // no other open miss would give another verdict
	overtakenBy uint64 // the order of the first delete after it; 0: there was none
	lastDelete  moment // if it is overtaken
	byOther     bool   // that delete is known to be another client's
}

func (t *trail) miss(m moment) {
	if len(t.misses) == maxTrail {
		// The second oldest joins the oldest, which errs towards "overtaken".
		t.misses[0].more += 1 + t.misses[1].more
		t.misses[0].by = Caller{}
		t.misses = slices.Delete(t.misses, 1, 2)
	}
	t.misses = append(t.misses, openMiss{moment: m})
}

func (t *trail) delete(m moment) {
	if len(t.misses) == 0 {
		return
	}
	if len(t.deletes) == maxTrail {
		t.deletes = slices.Delete(t.deletes, 0, 1)
	}
	t.deletes = append(t.deletes, m)
}

// undoDelete takes back the delete by which a fill has emptied its collection, if there is one.
func (t *trail) undoDelete(store moment) {
	for i, d := range slices.Backward(t.deletes) {
		if d.by == store.by && d.by.id != 0 && store.at-d.at <= fillsWithin {
			t.deletes = slices.Delete(t.deletes, i, i+1)
			return
		}
	}
}

// forget drops the misses before a time.
func (t *trail) forget(before int64) {
	t.misses = slices.DeleteFunc(t.misses, func(m openMiss) bool { return m.at < before })
	if len(t.misses) == 0 {
		*t = trail{}
	}
}

// deleteAfter returns the order of the first delete after a miss, or 0.
func (t *trail) deleteAfter(m *openMiss) uint64 {
	for _, d := range t.deletes {
		if d.order > m.order {
			return d.order
		}
	}
	return 0
}

// store closes the oldest miss that a store can answer. pooled says that connections prove nothing.
// A miss before the time overdue may well never get a store.
func (t *trail) store(by Caller, pooled bool, overdue int64) origin {
	if len(t.misses) == 0 {
		return origin{}
	}

	first := slices.IndexFunc(t.misses, func(m openMiss) bool { return m.by.is(by) })
	t.mixed = t.mixed || first < 0 || pooled
	stranger := first < 0 && by.direct() && t.misses[0].by.direct()
	if t.mixed {
		first = 0
	}

	answered := &t.misses[first]
	deleted := t.deleteAfter(answered)
	o := origin{loaded: true, stranger: stranger, overtakenBy: cmp.Or(answered.suspect, deleted)}
	o.sure = answered.suspect == 0 && (!t.mixed || deleted == 0)

	youngest := answered
	for i := first + 1; i < len(t.misses); i++ {
		other := &t.misses[i]
		if !t.mixed && !other.by.is(by) {
			continue
		}
		if other.at > youngest.at {
			youngest = other
		}
		if t.deleteAfter(other) != deleted {
			other.suspect = cmp.Or(other.suspect, deleted)
			o.sure = false
		}
	}

	// If the store really answers a younger miss, that one stays open in place of this. It gets this
	// one's age, or a miss that nobody loads would be handed on for ever.
	if answered.at < overdue {
		youngest.at = answered.at
	}

	if o.overtakenBy != 0 && len(t.deletes) > 0 {
		o.lastDelete = t.deletes[len(t.deletes)-1]
		o.byOther = answered.by.is(by) && o.lastDelete.by != by
	}

	if answered.more > 0 {
		answered.more--
		return o
	}
	t.misses = slices.Delete(t.misses, first, first+1)
	if len(t.misses) == 0 {
		*t = trail{}
	}
	return o
}
