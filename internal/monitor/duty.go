package monitor

import (
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/diagnose"
	"github.com/ringcache/ringcache/internal/history"
)

// Of the members that can send alerts, the one with the lowest ID does. Each of the others watches
// the next one below itself and copies its notes, so that a successor knows what has been sent.

// takeOverAfter is in how many rounds no lower candidate has answered when a member takes the duty.
const takeOverAfter = 3

type duty struct {
	Candidate bool   `json:"candidate"`
	Version   int64  `json:"version"`
	Notes     []byte `json:"notes"`

	watched string // address
	alone   int    // rounds
	last    int64  // of the latest round
}

// OnDuty makes this node a candidate, and reports whether it is the one to send alerts, with the
// notes of whoever did so last. One goroutine calls it, about once a second.
func (s *Service) OnDuty() (notes []byte, ok bool) {
	members := s.o.Members()
	self := max(0, slices.IndexFunc(members, func(m diagnose.Member) bool { return m.Self }))
	s.mu.Lock()
	s.duty.Candidate = true
	watched, alone := s.duty.watched, s.duty.alone+1
	s.mu.Unlock()
	lower := members[:self]
	if i := slices.IndexFunc(lower, func(m diagnose.Member) bool { return m.Addr == watched }); i < 0 || s.canvass(lower[i:i+1]) == "" {
		watched = s.canvass(slices.DeleteFunc(slices.Clone(lower), func(m diagnose.Member) bool { return m.Addr == watched }))
	}
	now := s.o.Now()
	if watched != "" || now-s.duty.last > 7*second && alone > takeOverAfter { // or it stood still, and may have been replaced
		alone = 0
	} else if alone == takeOverAfter {
		s.canvass(members[self:])
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.duty.watched, s.duty.alone, s.duty.last = watched, alone, now
	return s.duty.Notes, alone >= takeOverAfter && s.ctx.Err() == nil
}

// canvass adopts the latest notes of some members, and returns the address of the last candidate
// among them.
func (s *Service) canvass(members []diagnose.Member) (addr string) {
	answers := make([]duty, len(members))
	var wg sync.WaitGroup
	for i := range members {
		if members[i].Health != "suspect" {
			wg.Go(func() { // ends with the call
				if r, err := s.call(s.ctx, members[i].Addr, new(history.Clock), request{Duty: true}); err == nil && r.Duty != nil {
					answers[i] = *r.Duty
				}
			})
		}
	}
	wg.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, d := range answers {
		if d.Candidate {
			addr = members[i].Addr
		}
		if d.Version > s.duty.Version {
			s.duty.Version, s.duty.Notes = d.Version, d.Notes
		}
	}
	return addr
}

// LeaveNotes replaces what OnDuty returns, here and soon at the other candidates.
func (s *Service) LeaveNotes(notes []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.duty.Version, s.duty.Notes = max(s.duty.Version+1, s.o.Now()), notes
}
