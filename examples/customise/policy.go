package main

import (
	"bytes"

	"github.com/ringcache/ringcache/eviction"
)

// The classes of costlyLast.
const (
	ordinary = iota
	costly
)

// costlyLast evicts logins and reports last, as long as they take at most half of the memory for keys.
type costlyLast struct{}

// Class sorts each write. Entries of one class are stored together, in segments.
func (costlyLast) Class(w eviction.Write) int {
	if bytes.HasPrefix(w.Key, []byte("login:")) || bytes.HasPrefix(w.Key, []byte("report:")) {
		return costly
	}

	return ordinary
}

// Score chooses the segment to evict, the lowest first. Without the cap, reports that nobody
// reads would fill the memory in the end, and each new page would evict the one before.
func (costlyLast) Score(g eviction.Segment) int64 {
	switch {
	case g.Class == ordinary:
		return score(usual, g)
	case g.ClassBytes[costly] > g.MaxBytes/2:
		return score(first, g)
	default:
		return score(last, g)
	}
}

// Judge decides about each entry of that segment.
func (costlyLast) Judge(r eviction.Record) eviction.Verdict { return keepIfRead(r) }

// When the segments of a class are evicted.
const (
	first = iota
	usual
	last
)

// score orders segments by their turn, and those of one turn from old to new. No age comes near 1<<48.
func score(turn int64, g eviction.Segment) int64 { return turn<<48 - int64(g.Age) }

// keepIfRead spares an entry that was read since it was written or last spared.
func keepIfRead(r eviction.Record) eviction.Verdict {
	if r.Reads > 0 {
		return eviction.Keep
	}

	return eviction.Drop
}
