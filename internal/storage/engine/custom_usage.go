package engine

import (
	"fmt"

	"github.com/ringcache/ringcache/eviction"
)

// A custom policy is told how much memory each class has, so that it can give quotas. Only the node's own entries
// count. Copies and stand-ins come and go with other nodes: if they counted, a restart elsewhere would take a
// class beyond its quota, and the policy would evict entries that it is meant to keep.

// guestKind says why the entries of a slot are not the node's own.
type guestKind uint8

const (
	noGuests guestKind = iota
	guestCopies
	guestStandIns // they count as its own once their member has lost its place
	guestKinds
)

// guestBytes are the charges of such entries. The row of noGuests stays empty.
type guestBytes [guestKinds][eviction.MaxClasses]int64

// ownBytes is Segment.ClassBytes of one class.
func (u *classUse) ownBytes(keepsPlace bool) int64 {
	bytes := u.bytes.Load() - u.guests[guestCopies].Load()
	if keepsPlace {
		bytes -= u.guests[guestStandIns].Load()
	}

	return max(bytes, 0) // the three are not of one moment
}

// chargeGuests adds to the bytes of a kind of guests.
func (s *shard) chargeGuests(kind guestKind, class int, bytes int64) {
	if kind != noGuests {
		s.guestBytes[kind][class] += bytes
		s.e.classes.use[class].guests[kind].Add(bytes)
	}
}

// recountGuests follows a change of a slot's replica or promoted. Without a custom policy, no slot has guests.
func (s *shard) recountGuests(slot uint16) {
	if !s.e.reclasses() {
		return
	}

	st := s.slot(slot)
	kind := noGuests
	if st.replica {
		kind = guestCopies
	} else if st.promoted != 0 {
		kind = guestStandIns
	}
	if kind == st.guests {
		return
	}

	// Not step, which leaves withheld entries out.
	for at := uint64(0); at < scanEnd && st.keys > 0; {
		at = s.from(slot, at, func(l loc, r record, _ uint64) {
			s.chargeGuests(st.guests, s.classAt(l), -s.chargeOf(r))
			s.chargeGuests(kind, s.classAt(l), s.chargeOf(r))
		})
	}
	st.guests = kind
}

// clearGuests is for a shard that is flushed.
func (s *shard) clearGuests() {
	for kind, classes := range s.guestBytes {
		for class, bytes := range classes {
			if bytes != 0 {
				s.chargeGuests(guestKind(kind), class, -bytes)
			}
		}
	}
}

// verifyGuests counts them anew.
func (s *shard) verifyGuests() error {
	var found guestBytes
	for id := range s.segs {
		s.eachRecord(&s.segs[id], 0, func(l loc, r record) bool {
			if kind := s.slot(r.slot()).guests; kind != noGuests {
				found[kind][s.classAt(l)] += s.chargeOf(r)
			}
			return true
		})
	}

	if found != s.guestBytes {
		return fmt.Errorf("the bytes of guests are counted as %v, there are %v", s.guestBytes, found)
	}

	return nil
}
