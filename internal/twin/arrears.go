package twin

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/engine"
	"github.com/ringcache/ringcache/internal/handoff"
	"github.com/ringcache/ringcache/internal/topology"
)

// A twin cannot tell a dead node from a cut, so it is the own cluster that notices lost drops. A
// process that has not been heard for a while says so on the board, which its members and its disk
// keep. If it vanishes with that record standing, another has its slots aged.

const (
	// arrearsAfter leaves a round of upkeep and the board's exchange time to end within fresh.
	arrearsAfter = 3 * time.Second
	// orphanAfter is how long the first member of the View waits for a debtor that it does not know.
	// Each further member waits a second longer.
	orphanAfter = 2 * time.Second
)

// behind reports whether the death of this process now could lose more than the drops under way.
func (s *Service) behind(l *clusterLink, now moment) (late bool) {
	if !l.everOwed.Load() {
		return false
	}
	late = l.unheard(now) > arrearsAfter
	for slot := range l.owing.load().all() {
		if late {
			break
		}
		s.locked(slot, func(*engine.Txn, *slotState) { late = now-l.accounts[slot].since > arrearsAfter })
	}
	return late
}

// declare puts the slots in which a process of this node is in arrears on the board.
func (s *Service) declare(l *clusterLink, boot uint64, slots slotSet) {
	var set handoff.Set
	for slot := range slots.all() {
		set.Add(slot)
	}
	r := record{Name: l.name(), ID: l.record.Load().ID, Debtor: process(s.o.ID, boot), Removed: slots.empty()}
	if !r.Removed {
		r.Slots = handoff.FormatRanges(set.Ranges())
	}
	records := s.board.Records()
	i := slices.IndexFunc(records, func(o record) bool { return o.Name == r.Name && o.Debtor == r.Debtor })
	if i < 0 && !r.Removed || i >= 0 && records[i].Slots != r.Slots {
		s.write(r)
	}
}

// keepArrears takes over those of vanished processes, and declares the own.
func (s *Service) keepArrears(now moment) {
	settled := s.inherit(now)
	for _, l := range s.all() {
		var slots slotSet
		if s.behind(l, now) {
			slots = s.served.load().or(l.owing.load())
		}
		s.declare(l, s.o.Boot, slots)
	}
	s.write(settled...)
}

// inherit owes the ageing of the slots whose debtors are gone, and returns the records that say so.
func (s *Service) inherit(now moment) (settled []record) {
	view, known := s.o.View(), s.orphans
	rank, _ := view.Index(s.o.ID)
	s.orphans = map[string]moment{}
	for _, r := range s.board.Records() {
		isDebtor := func(m topology.Member) bool { return process(m.ID, m.Boot) == r.Debtor }
		if r.Removed || r.Debtor == "" || s.o.Ready() != nil || slices.ContainsFunc(view.Members(), isDebtor) {
			continue
		}
		since, ok := known[r.key()]
		if !ok {
			since = now
		}
		if s.orphans[r.key()] = since; now-since < orphanAfter+time.Duration(rank)*time.Second {
			continue
		}
		settled = append(settled, record{Name: r.Name, Debtor: r.Debtor, Removed: true})
		l := s.find(r.Name)
		ranges, err := handoff.ParseRanges(r.Slots)
		if l == nil || l.record.Load().ID != r.ID || err != nil {
			continue
		}
		s.o.Logger.Warn("a node has vanished while a twin could not hear it: the twin will age its slots", "link", r.Name, "process", r.Debtor)
		for slot := range handoff.SlotsOf(ranges) {
			s.locked(slot, func(*engine.Txn, *slotState) {
				s.silence(slot, now)
				s.oweAgeing(l, slot, lost, 0)
			})
		}
	}
	return settled
}
