package protect

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// One client can look like several. It may read a key twice before it loads it, or delete it just before
// it stores it. So a miss counts as a duplicate only if it gets a store, and such a delete as no race.

const (
	// leastLinger is, in ms, the least time for which the stores of further loaders are awaited.
	leastLinger = 500
	// ownDelete is within how many ms of its connection's miss or store a delete is the loader's own.
	ownDelete = 20
)

// conduct is what the callers of an episode were seen to do. Its counts are not weighted.
type conduct struct {
	weight    int64 // of the first miss
	reads     int64 // that missed
	stores    int64
	reader    Caller // of the first miss
	reread    bool   // that one has missed again
	storer    Caller // of the last store
	lastStore int64
	// invalidated says that a delete came before the first miss.
	invalidated bool
	overtakers  []overtaker // the oldest first; never changed in place, since episodes are copied
}

// overtaker is a delete after a miss.
type overtaker struct {
	moment
	reads, stores int64 // before it
}

func (e *episode) noteReader(by Caller) {
	if e.reads == 0 {
		e.reader = by
	} else if by == e.reader {
		e.reread = true
	}
	e.reads++
}

func (e *episode) noteDelete(m moment) {
	switch {
	case e.reads == 0:
		e.invalidated = true
	case m.by == e.reader && m.at-e.missed <= ownDelete:
	case len(e.overtakers) < maxTrail:
		e.overtakers = append(slices.Clip(e.overtakers), overtaker{m, e.reads, e.stores})
	}
}

func (e *episode) noteStore(f *fill) {
	if e.stored == 0 {
		e.stored = f.at
		e.added = f.write == protection.Adds
	}
	e.stores++
	e.unanswered--
	e.storer = f.by
	e.lastStore = f.at

	// A pool may send the commands of one fill on several connections.
	pooled := f.collection && f.alone && f.by != e.reader
	for i, d := range slices.Backward(e.overtakers) {
		age := f.at - d.at
		if (age <= ownDelete && (d.by == f.by || pooled)) || (age <= fillsWithin && d.by == f.by && f.collection && f.alone) {
			e.overtakers = slices.Concat(e.overtakers[:i], e.overtakers[i+1:])
			return
		}
	}
}

// lingers reports whether a stored episode still awaits the stores of its other misses.
func (e *episode) lingers(now int64) bool {
	return e.unanswered > 0 && now-e.lastStore <= max(3*(e.stored-e.missed), leastLinger)
}

// duplicates estimates the loads beside the first.
func (e *episode) duplicates() float64 {
	if e.stores >= e.reads {
		return float64(e.misses - e.first)
	}
	return float64(e.misses-e.first) * float64(e.stores-1) / float64(e.reads-1)
}

// rereads reports whether loaders seem to have read the key twice.
func (e *episode) rereads() bool { return e.reread && 3*e.stores <= 2*e.reads }

// raced reports whether a delete was followed by more stores than misses, so that one was overtaken.
func (e *episode) raced() bool {
	return slices.ContainsFunc(e.overtakers, func(d overtaker) bool { return e.stores-d.stores > e.reads-d.reads })
}

// usage is what the first store of an episode tells the census.
func (e *episode) usage() usage {
	u := usage{Loads: float64(2*e.weight - 1)}
	if e.added && e.stored-e.missed <= noQuery {
		u.QuickAdds = u.Loads
	}
	return u
}
