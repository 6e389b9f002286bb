package changes

import (
	"cmp"
	"iter"
	"slices"
)

// Stamp orders changes. It counts microseconds, and a process never issues one that is
// not above all that it has seen. So however wrong the clocks are, a change has a higher stamp than every
// change that was known where it was made. The reverse does not hold: of two changes that knew nothing of
// each other, the one with the higher stamp is later only as far as the clocks are right.
type Stamp int64

// ClearlyLater is by how much the stamp of a write must exceed that of a change that it has not seen, for the
// write to count as the later one.
const ClearlyLater Stamp = 2_000_000

// Writer is one process during one ownership of a slot. A process that gets a slot back is a new Writer.
// So a copy that lists a Writer up to Since claims nothing: there is no change to have seen.
type Writer struct {
	Process uint64
	Since   Stamp // when it first asked for the slot; above 0, and below all of its changes
}

// first returns the Dot that each follower of w has, from its agreement on.
func (w Writer) first() Dot { return Dot{w, w.Since} }

func (w Writer) compare(other Writer) int {
	return cmp.Or(cmp.Compare(w.Since, other.Since), cmp.Compare(w.Process, other.Process))
}

// Dot names one moment in the work of one Writer.
type Dot struct {
	Writer Writer
	Stamp  Stamp
}

// Position says which changes of a slot a copy has seen: those of each Writer up to some stamp.
//
// A copy only ever takes another's position as a whole. So a position that has a Dot also has all that
// the Dot's Writer had seen by then.
type Position struct {
	last    []Dot // one for each Writer, in the order of Writer.compare
	horizon Stamp // a Writer that has no stamp above it may have been forgotten
}

// Last returns the stamp up to which p lists a Writer; 0 if it does not list it.
func (p Position) Last(w Writer) Stamp {
	i, listed := p.find(w)
	if !listed {
		return 0
	}

	return p.last[i].Stamp
}

// Dots yields the last stamp of each Writer, in the order in which they began.
func (p Position) Dots() iter.Seq[Dot] { return slices.Values(p.last) }

func (p Position) equal(other Position) bool {
	return (p.horizon == other.horizon) && slices.Equal(p.last, other.last)
}

// Writers is how many p lists.
func (p Position) Writers() int { return len(p.last) }

// Includes tells whether p has seen every change that other has.
func (p Position) Includes(other Position) bool {
	return !slices.ContainsFunc(other.last, func(last Dot) bool { return p.seenOf(last) < last.Stamp })
}

// seenOf takes the last Dot that another position has of a Writer, and returns up to which stamp p has
// seen that Writer. One that ended before the horizon counts as seen: p would have forgotten it.
func (p Position) seenOf(last Dot) Stamp {
	if last.Stamp <= p.horizon {
		return last.Stamp
	}

	return p.Last(last.Writer)
}

func (p Position) find(w Writer) (index int, listed bool) {
	return slices.BinarySearchFunc(p.last, w, func(d Dot, w Writer) int { return d.Writer.compare(w) })
}

// Newest returns the highest stamp that p has seen.
func (p Position) Newest() Stamp {
	newest := p.horizon
	for _, last := range p.last {
		newest = max(newest, last.Stamp)
	}

	return newest
}

// with returns a position that has the Dot too.
func (p Position) with(d Dot) Position {
	i, listed := p.find(d.Writer)

	switch {
	case !listed:
		p.last = slices.Insert(slices.Clip(p.last), i, d)
	case p.last[i].Stamp < d.Stamp:
		p.last = slices.Clone(p.last)
		p.last[i] = d
	}

	return p
}

// joined returns a position that has seen what either has. It allocates at most twice.
func (p Position) joined(other Position) Position {
	joined := Position{last: p.last, horizon: max(p.horizon, other.horizon)}
	if p.Includes(other) {
		return joined
	}

	news := slices.DeleteFunc(slices.Clone(other.last), func(last Dot) bool { return p.seenOf(last) >= last.Stamp })
	all := slices.Concat(news, p.last)
	slices.SortFunc(all, func(a, b Dot) int { return cmp.Or(a.Writer.compare(b.Writer), cmp.Compare(b.Stamp, a.Stamp)) })
	joined.last = slices.CompactFunc(all, func(a, b Dot) bool { return a.Writer == b.Writer })

	return joined
}

// without returns a position that has forgotten the Writer of one of its last Dots.
func (p Position) without(last Dot) Position {
	p.last = slices.DeleteFunc(slices.Clone(p.last), func(d Dot) bool { return d == last })
	p.horizon = max(p.horizon, last.Stamp)

	return p
}
