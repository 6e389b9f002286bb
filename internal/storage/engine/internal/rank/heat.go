// Package rank owns what an entry is worth: to the evictor (verdict.go, returns.go), and to moves, replicas
// and the compressor (heat.go, bar.go). It never sees a record, a segment or a shard.
//
// Concurrency: Returns and Prefixes may be shared. Everything else is a plain value.
package rank

import "math/bits"

// Heat is the rank of an entry, in a form that means the same on every node. It is sent to them, so the
// numbers must not change. The zero value is that of an entry just written.
//
//	promised 1 | spared 1 | sheltered 1 | level 3 | seconds since the last access 10
//
// Releases up to ea7e5b9 take an entry with any mark for one of the highest level.
type Heat uint16

// The marks of a Heat.
const (
	// Sheltered entries are kept although nobody has read them yet, as locks and logins must be.
	Sheltered Heat = 1 << 13
	// Spared entries are exempt from eviction while there are others.
	Spared Heat = 1 << 14
	// Promised entries are within the quota of a class. That is no part of their Worth, which counts again when
	// the promise lapses. Release 31a23990 ignores the mark.
	Promised Heat = 1 << 15
)

// The levels. A read raises the level, and an eviction that the entry survives lowers it.
const (
	Unread = iota // nobody is known to have read it
	Proven        // it has survived an eviction, which used up its reads
	Read          // it has one read to its credit; each further one is a level more
	Levels = Read + MaxReads
	// Worths is the number of results of Heat.Worth: the levels, and one for each mark.
	Worths = Levels + 2
)

const (
	// MaxReads is as far as reads are counted.
	MaxReads = 3
	idleBits = 10
	// MaxIdle is the most seconds since its last access that a copy is known to have. The time wraps, and
	// an entry that was long forgotten would otherwise seem hot every 17 minutes.
	MaxIdle = 768
)

// Of returns a Heat without marks.
func Of(reads int, proven bool, idle uint32) Heat {
	h := Heat(idle % (1 << idleBits))
	if reads > 0 || proven {
		h |= Heat(Proven+reads) << idleBits
	}

	return h
}

// Level leaves the marks aside.
func (h Heat) Level() int { return min(int(h>>idleBits&7), Levels-1) }

// Reads returns the reads that the entry has to its credit.
func (h Heat) Reads() int { return max(h.Level()-Proven, 0) }

// Idle returns the seconds since the last access.
func (h Heat) Idle() uint32 { return uint32(h) % (1 << idleBits) }

// Worth orders entries: an arrival displaces those of the least.
func (h Heat) Worth() int {
	switch {
	case h&Spared != 0:
		return Levels + 1
	case h&Sheltered != 0:
		return Levels
	}

	return h.Level()
}

// Marked tells whether the entry is worth more than any reads make it.
func (h Heat) Marked() bool { return h&(Sheltered|Spared|Promised) != 0 }

// IsPromised tells whether the entry has that mark.
func (h Heat) IsPromised() bool { return h&Promised != 0 }

// AsReads expresses the worth in reads alone, for a record whose segment cannot show the rest.
func (h Heat) AsReads() int { return [Worths]int{0, 1, 1, 2, 3, 3, 3}[h.Worth()] }

// Used tells whether the entry has a read to its credit, or counts as if it had.
func (h Heat) Used() bool { return h.Worth() > Unread || h.IsPromised() }

// Hot tells whether the entry has so many reads at least, the last within so many seconds.
func (h Heat) Hot(reads int, seconds uint32) bool { return h.Reads() >= reads && h.Idle() <= seconds }

// Grade estimates the time between two reads, in four steps for each doubling. It is finer than Worth,
// for copies: no eviction uses up their reads, so those alone would say little.
func (h Heat) Grade() int {
	if h.Worth() == Unread {
		return grades
	}

	interval := (min(h.Idle(), MaxIdle) + 1) * [...]uint32{1: 32, 2: 16, 3: 4}[h.AsReads()]
	doublings := bits.Len32(interval) - 3
	return 4*doublings + int(interval>>doublings&3)
}
