package crossdc

import "github.com/ringcache/ringcache/internal/storage/engine"

// Outdated is called when the sides of a split have met, and one of them has served an entry that the other had
// changed. The twins have heard of that change, but may have copied the entry afterwards, so they are told again.
// A nil name stands for any entry of the slot.
func (s *Service) Outdated(slot uint16, name []byte) {
	if !s.Active() {
		return
	}
	now := s.now()
	s.locked(slot, func(*engine.Txn, *slotState) {
		s.silence(slot, now) // a twin may be giving the entry back
		for _, l := range s.all() {
			if name == nil {
				s.queueAgeing(l, slot, lost, now)
			} else if !l.record.Load().skips(name) {
				s.queueInvalidation(l, slot, name, now)
			}
		}
		s.changed.own.add(slot)
	})
}
