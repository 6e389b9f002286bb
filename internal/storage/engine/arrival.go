package engine

import (
	"errors"
	"fmt"
	"math"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/custom"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// urgentLooks is at how many segments an urgent arrival looks for cold entries, before it makes
// room as a client's write does.
const urgentLooks = 32

// Arrival is an entry that comes from the previous owner of its slot.
type Arrival struct {
	DB         DB
	Type       Type
	Key, Value []byte
	Deadline   int64
	Heat       Heat
	// Paged says that Value is the bytes of a Part. The entry is stored with its last one.
	Paged bool
	// Urgent says that a request waits for it: it is stored whatever its heat.
	Urgent bool
	// Lent says that its previous owner keeps it if it is not stored. Then nothing is gained by
	// displacing an entry that is as hot, and it may be offered again.
	Lent bool
	// Saved says that it does so in a warm file, and is probably back soon.
	Saved bool
	// Renewed says that it is the entry which may be here already, and replaces that if it has a later deadline.
	Renewed bool

	// Prevails says that it replaces any entry from before the window.
	Prevails bool

	// Redate is nil unless it comes from a node with another clock.
	Redate Redate

	stored     []byte      // the compressed form of Value, or nil
	dictionary *dictionary // of stored
	protected  bool        // by a custom policy, and Saved: custom_loan.go
}

// placing is how an arrival gets its memory.
type placing uint8

const (
	inUnused  placing = iota // it takes what is unused, or fails with errNoneUnused
	byPolicy                 // as a client's write does
	outranked                // not at all: it is evicted
)

// AddToWindow stores an arrival if window gen of the slot is still open (0: whichever is) and its
// key is absent and untouched since that opened. So a late import never overwrites or revives
// anything. The serving bit does not matter. An expired value is not stored.
//
// In a full engine the arrival displaces colder entries (displace.go), as far as the policy lets
// entries go at all. A custom policy decides by itself, except about loans (custom_loan.go). The
// errors are those of Txn.Set; the result means nothing then.
func (e *Engine) AddToWindow(slot uint16, gen uint64, a Arrival) (AddResult, error) {
	if err := e.checkStored(len(a.Key), len(a.Value)); err != nil {
		return Touched, err
	}
	if a.Type >= typeCompressed {
		return Touched, errs.ErrWrongType
	}
	if a.Redate != nil && !a.Paged {
		a.Value = a.Redate(a.Value, false)
	}
	if !a.Urgent {
		e.CatchUp(len(a.Key) + len(a.Value))
	}
	a.Urgent = a.Urgent || e.promisesArrival(&a)
	p := e.policy.Load()
	how := a.firstPlacing(e, p)
	if how != outranked && e.Compressing() {
		b := e.newBatch()
		defer e.freeBatch(b)
		e.compressArrival(b, &a)
	}
	for {
		result, err := e.addOnce(slot&(Slots-1), gen, &a, how)
		if !p.evicts && errors.Is(err, errs.ErrNoMemory) && e.yieldReplicas() {
			continue // the policy promises to keep this entry, which has no other place
		}
		if !errors.Is(err, errNoneUnused) {
			return result, err
		}
		most, looks := e.worthOfArrival(p, &a), unbounded
		if a.Urgent {
			most, looks = math.MaxInt, urgentLooks
		} else if a.protected {
			most = e.classes.reachOfProtected(e)
		} else if a.Lent {
			most--
		}
		if p.volatile {
			most = min(most, rank.Worths-1) // keys without a deadline never go
		}
		switch {
		case e.displace(p, most, looks):
		case a.Urgent:
			how = byPolicy
		case p.volatile && a.Deadline == 0 && e.yieldReplicas():
		case p.volatile:
			return Touched, fmt.Errorf("no colder key has a deadline and the policy is %s: %w", p.name, errs.ErrNoMemory)
		default:
			how = outranked
		}
	}
}

// firstPlacing returns how the arrival tries to get its memory at first, and sets a.protected.
func (a *Arrival) firstPlacing(e *Engine, p *policy) placing {
	mayRefuse := a.Lent && !a.Urgent && e.Full()
	if (p.custom && !mayRefuse) || (!p.evicts && !p.volatile) {
		return byPolicy
	}

	if p.custom {
		switch standing := e.displacer.standingOf(e, p, a); {
		case standing == custom.Lower:
			return outranked
		case standing == custom.Protected && a.Saved:
			a.protected = true
			return inUnused
		case standing == custom.Protected: // its slot may never go back, as after a pin
			return byPolicy
		}
	}

	if mayRefuse && (e.staysInFile(a.Saved, a.Heat.Worth()) || !e.hasColder(p, e.worthOfArrival(p, a))) {
		return outranked // the last free bytes are for hotter ones, which would displace a whole segment
	}

	return inUnused
}

// staysInFile reports whether an arrival is not hot enough to displace anything. What it displaces is gone for good,
// while it would be back with its node. One read says little: most keys of a full cache have had one.
func (e *Engine) staysInFile(saved bool, worth int) bool {
	return saved && worth <= rank.Read && e.KeepsReplicas() && (e.shelters() || e.policy.Load().custom)
}

// queueOfArrival returns the queue of a shaped write that has moved here.
func (s *shard) queueOfArrival(w *write) int {
	lane := w.class*buckets + s.bucketOf(w)

	switch {
	case w.heat&rank.Sheltered != 0 && s.e.shelters():
		return shelter
	case w.heat.Level() == rank.Unread:
		return small
	case w.kind == gentleArrival && w.heat.Reads() > 0 && s.e.Full() && !s.hasSpace(main, lane, w.size) && s.hasSpace(small, lane, w.size):
		return small // a new segment would displace a whole one, and the small queue will promote it
	}

	return main
}

// worthOfArrival is the worth that an arrival will have once it is stored.
func (e *Engine) worthOfArrival(p *policy, a *Arrival) int {
	heat := a.Heat &^ rank.Spared // that depends on this engine's share: lasting.go
	if a.Type != TypeString && a.Deadline == 0 && e.sparesLasting(p) {
		heat |= rank.Spared
	}
	return p.rankOf(heat, a.Deadline != 0)
}

// addOnce is one attempt of AddToWindow, in one hold.
func (e *Engine) addOnce(slot uint16, gen uint64, a *Arrival, how placing) (result AddResult, err error) {
	s, st := e.at(slot)
	s.mu.Lock()
	defer s.unlock()
	w := e.writeOf(a, how, slot, e.now())
	m := &w.mutation
	if a.Paged {
		defer func() {
			if result != Incomplete && err == nil {
				s.dropAssembly(m)
			}
		}()
	}
	old, r := s.before(m)
	switch {
	case st.win == nil && st.winFull:
		return WindowFull, nil
	case (st.win == nil) || ((gen != 0) && (gen != st.win.gen)):
		return WindowClosed, nil
	case ((old != 0) && !a.replaces(s.deadline(r))) || st.win.refuses(m.db, m.h, m.key):
		s.warm(old, r, a.Heat) // a key that a client has written anew is as popular as before
		return Touched, nil
	case m.lapses():
		m.event, m.cause = EventExpire, CauseExpired
		s.after(m, absent)
		return Expired, nil
	case (how == outranked) && (a.Lent || (old != 0)):
		return Outranked, nil
	case how == outranked:
		s.removed[EventEvict]++
		m.event, m.cause = EventEvict, CauseEvicted
		s.after(m, absent)
		return Outranked, nil
	}
	m.origin = byHandoff
	switch stored, err := s.storeArrival(&w, old, a); {
	case err != nil:
		return Touched, err
	case !stored:
		return Incomplete, nil
	}
	s.added++
	if a.Saved && e.policy.Load().custom && !st.replica {
		// As a stand-in it counts against no quota, and the copies that have made room for it do not take that back.
		s.beginStandIn(slot)
	}
	return Added, nil
}

// replaces tells whether the arrival takes the place of an entry with a deadline.
func (a *Arrival) replaces(deadline int64) bool {
	return a.Prevails || (a.Renewed && outlasts(a.Deadline, deadline))
}

// writeOf begins the write of an arrival. Its shard is held.
func (e *Engine) writeOf(a *Arrival, how placing, slot uint16, now int64) write {
	m := mutation{key: a.Key, value: a.Value, deadline: a.Deadline, now: now, slot: slot, db: a.DB, typ: a.Type, event: EventWrite}
	m.tag = e.swaps.Load().tagOf(a.DB)
	m.h = e.hash.sum(a.Key) ^ salt(m.tag)

	m.kind = forcedArrival
	if how == inUnused {
		m.kind = gentleArrival
	}
	w := write{mutation: m, lent: a.Lent, heat: a.Heat}
	if a.staysCompressed(m.tag) {
		w.value = a.stored
		w.compressed = true
	}
	return w
}

// storeArrival is store for an arrival.
func (s *shard) storeArrival(w *write, old loc, a *Arrival) (stored bool, err error) {
	if a.Paged {
		return s.storePart(w, a.Redate)
	}
	return true, s.store(w, old)
}
