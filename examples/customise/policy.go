package main

import (
	"bytes"

	"github.com/ringcache/ringcache/eviction"
)

// costlyLast evicts logins and reports only when nothing else is left.
type costlyLast struct{}

// Class sorts each write. Entries of one class are stored together, in segments.
func (costlyLast) Class(w eviction.Write) int {
	if bytes.HasPrefix(w.Key, []byte("login:")) || bytes.HasPrefix(w.Key, []byte("report:")) {
		return 1
	}

	return 0
}

// Score chooses the segment to evict, the lowest first: class 0 before class 1, and old before new.
func (costlyLast) Score(g eviction.Segment) int64 { return int64(g.Class)<<48 - int64(g.Age) }

// Judge spares the entries of that segment that were read since it last saw them.
func (costlyLast) Judge(r eviction.Record) eviction.Verdict {
	if r.Reads > 0 {
		return eviction.Keep
	}

	return eviction.Drop
}
