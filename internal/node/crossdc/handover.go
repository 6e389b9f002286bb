package crossdc

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const handoverRoom = 256 << 10 // bytes of each link's batches, and of the marks

// handover is what has to follow slots to their next owner, or to the next process of a node.
type handover struct {
	boot    uint64 // of the process that packed it
	links   []linkBacklog
	slots   []slotNote
	changes *pastChanges // from a process that ends
}

type linkBacklog struct {
	link     string
	batches  []batch
	receipts []receipt // not sent
}

type slotNote struct {
	slot    uint16
	toAge   reason
	agedFor time.Duration
	marked  packed
	markAge time.Duration // of the youngest mark
}

func (p *handover) code(c *codec) {
	number(c, &p.boot, math.MaxUint64)
	list(c, &p.links, func(o *linkBacklog) {
		blob(c, &o.link)
		list(c, &o.batches, c.batch)
	})
	list(c, &p.slots, func(n *slotNote) {
		number(c, &n.slot, engine.Slots-1)
		number(c, &n.toAge, flushed)
		number(c, &n.agedFor, ageWithin)
		blob(c, &n.marked)
		number(c, &n.markAge, holdOff)
	})
	addendum(c, addendumMark, &p.changes, (*pastChanges).code)
}

// toHandOver returns the slots that have something for a handover.
func (s *Service) toHandOver() slotSet {
	slots := s.marked.load().Or(s.ageing.load())
	for _, l := range s.all() {
		slots = slots.Or(l.pending.load())
	}
	return slots
}

// pack takes the notes out of slots and copies their batches, which twins can still hear from here.
//
// The batches leave the backlog only when the receiver has confirmed them (see send). Until then both
// nodes may tell them, which is harmless, whereas a gap would not be.
func (s *Service) pack(slots *slotSet, room int) *handover {
	p, now := &handover{boot: s.o.Boot}, s.now()
	for _, l := range s.all() {
		if batches, receipts, _ := s.collect(l, slots, 0, room); len(batches) > 0 {
			p.links = append(p.links, linkBacklog{l.name(), batches, receipts})
		}
	}
	for slot := range s.marked.load().Or(s.ageing.load()).And(*slots).All() {
		s.locked(slot, func(_ *engine.Txn, st *slotState) {
			n := slotNote{slot: slot, toAge: st.toAge, agedFor: millis(st.agedBy) - now, marked: st.ordersByName(), markAge: holdOff}
			st.toAge, st.dbsToAge, st.agedBy = 0, nil, 0
			s.ageing.remove(slot)
			for key, m := range st.marks {
				if len(n.marked) >= room {
					break
				}
				n.marked, n.markAge = n.marked.with([]byte(key)), min(n.markAge, now-m.at)
				s.unmark(slot, key)
			}
			p.slots, room = append(p.slots, n), room-len(n.marked)
		})
	}
	return p
}

func (s *Service) unpack(p *handover) {
	now := s.now()
	if p.changes != nil {
		s.inheritChanges(p.changes)
	}
	for _, o := range p.links {
		l := s.find(o.link)
		for _, d := range o.batches {
			s.changed.own.add(d.slot) // the link may be unknown here for now
			if l == nil {
				continue
			}
			s.locked(d.slot, func(*engine.Txn, *slotState) {
				s.silence(d.slot, now) // a twin may have heard this node before, and will hear the sender after
				for key := range d.keys.all() {
					s.queueInvalidation(l, d.slot, key, 0)
				}
				if d.age != 0 {
					s.queueAgeing(l, d.slot, d.age, 0)
				}
			})
		}
	}
	for _, n := range p.slots {
		s.locked(n.slot, func(_ *engine.Txn, st *slotState) {
			if n.toAge != 0 || n.agedFor > 0 {
				s.orderAgeingThatSpares(n.spares(), n.slot, n.toAge, n.agedFor, now)
				st.shifted = true
			}
			for key := range n.marked.all() { // a client may have written it before the handover came
				if messageIn(key) != "" {
					continue
				}
				if dbkey.IsWhole(key) {
					s.orderAgeingOf(key, n.slot, n.agedFor, now)
					continue
				}
				s.setMark(n.slot, key, mark{at: max(now-n.markAge, st.marks[string(key)].at), rewritten: true})
			}
		})
	}
}

// receive answers a member that sends a handover.
func (s *Service) receive(encoded string) error {
	var p handover
	if err := decode([]byte(encoded), &p); err != nil {
		return err
	}
	s.accepting.Lock()
	defer s.accepting.Unlock()
	switch {
	case s.left.Load():
		return errs.ErrClosed
	case !s.Active() || slices.ContainsFunc(p.links, func(o linkBacklog) bool { return s.find(o.link) == nil }):
		return errors.New("this node has not heard of the link yet")
	}
	s.unpack(&p)
	s.wake.Notify()
	return nil
}

// send gives a member what belongs to some slots, until that fails or the time is up.
func (s *Service) send(to *topology.Member, slots *slotSet, until moment) {
	for !s.toHandOver().And(*slots).Empty() && s.now() < until {
		links, p := s.links.Load(), s.pack(slots, handoverRoom)
		if _, err := handoverTopic.Ask(s.o.Members, to, string(encode(nil, p))); err != nil {
			s.o.Logger.Debug("pending invalidations were not handed over", "peer", to.Addr(), "error", err)
			s.unpack(&handover{slots: p.slots})
			return
		}
		for _, o := range p.links {
			if l := s.find(o.link); slices.Contains(*links, l) {
				s.acknowledge(l, o.receipts, slots)
			}
		}
	}
}

// forward sends what belongs to slots that are not served here to their owners.
func (s *Service) forward(until moment) {
	view, byOwner := s.o.View(), map[*topology.Member]*slotSet{}
	for slot := range s.toHandOver().Without(s.served.load()).All() {
		if m := view.OwnerMember(slot); m != nil && m.ID != s.o.ID {
			if byOwner[m] == nil {
				byOwner[m] = new(slotSet)
			}
			byOwner[m].Add(slot)
		}
	}
	for m, slots := range byOwner {
		s.send(m, slots, until)
	}
}
