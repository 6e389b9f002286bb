package expired

import (
	"time"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Room is taken from the live engine's limit before it is used, and given back after it is empty. So the two
// engines together keep to that limit, however much expires or is written between two calls of Fit.

// FitEvery is how often Fit should be called. Live entries wait so long for room that expired values hold.
const FitEvery = 100 * time.Millisecond

// Parts of the live engine's limit, as divisors.
const (
	// The values get half of the free memory, between these two.
	leastShare = 128
	mostShare  = 4
	// aheadShare is booked beyond what is used, for the values that expire until the next Fit.
	aheadShare = 16
	// slackShare does not count as free, because a full engine evicts to keep up to so much free.
	slackShare = 32
	// stepShare is the unit of bookings, so that a steady node seldom changes its limits.
	stepShare = 2048
)

const (
	leastBytes = 64 << 10
	// noLimit stands for the limit of an engine that has none.
	noLimit = 16 << 30
	// maxSweeps bounds the work of one Fit.
	maxSweeps = 2
)

func (s *Store) limit() int64 {
	if limit := s.live.MaxBytes(); limit <= engine.MaxBytesLimit {
		return limit
	}

	return noLimit
}

// Bytes is what the values and the lists of nominees take.
func (s *Store) Bytes() int64 {
	return max(s.kept.MaxBytes()-s.kept.Unused(), 0) + s.listed.Load()*nomineeBytes
}

// Fit drops what is too old, and adjusts the room to what the live entries leave.
func (s *Store) Fit() {
	if flushes := s.live.Flushes(); flushes != s.flushes {
		s.flushes = flushes
		s.kept.Flush()
	}

	for range maxSweeps {
		if _, more := s.kept.Sweep(); !more {
			break
		}
	}

	values, lists := s.room()
	s.allow(min(values, s.kept.MaxBytes()))
	s.live.BookHeir(values + lists)
	s.allow(values)
}

// room returns the bytes to book. The lists take theirs from the values, but leave them half.
func (s *Store) room() (values, lists int64) {
	limit := s.limit()
	free := s.live.Unused() - s.live.Outside() + s.live.HeirBytes() - limit/slackShare
	share := max(min(free/2, limit/mostShare, s.Bytes()+limit/aheadShare), limit/leastShare)

	step := max(limit/stepShare, 1)
	lists = (s.listed.Load()*nomineeBytes + step - 1) / step * step
	values = max(share-lists, share/2) / step * step

	return max(values, leastBytes), lists
}

func (s *Store) allow(bytes int64) {
	if bytes != s.kept.MaxBytes() {
		_ = s.kept.SetMaxBytes(bytes) // beyond the arena's reach, the earlier limit stays
	}
}
