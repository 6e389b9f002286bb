package rank

import (
	"cmp"
	"math/bits"
	"slices"
	"sync/atomic"
)

// Logins and locks are a small part of a cache, so it costs little to keep them without asking what they are. The
// smallest families share a quota of the memory, and the keys within it are minor. The family in which the quota ends
// gets what is left of it, for the keys that were used last.

const (
	// minorQuota is a part of the entries' bytes.
	minorQuota = 1.0 / 8
	// Keys that have bulkShare of the bytes are the cached rows themselves, or a scan. From half of that on, they
	// get less and less of what is left of the quota.
	bulkShare = 0.5

	// LeastSurveys is after how many surveys any key is known to be minor.
	LeastSurveys = 8 * epochSurveys
	epochSurveys = 16

	// The age of a key has a class for each doubling of its idle time. Lots divide a class.
	ageClasses = idleBits + 1
	lots       = 256
)

// Part is what a family has of the quota: some flags, and how many of its ages are cut off, from the oldest on.
// The zero value is that of a family too small to have been seen.
type Part uint32

const (
	allAges Part = ageClasses * lots
	cutMask Part = 1<<16 - 1

	// late: it reaches into the second half of the quota.
	late Part = 1 << 16
	// crowded: it has too many unread keys for the main queue, which would keep each for a whole turn.
	crowded Part = 1 << 17
	// waits: the newest of those get a queue whose length is a part of the quota.
	waits Part = 1 << 18

	noPart = allAges | crowded
)

// All reports whether all keys of the family are minor.
func (p Part) All() bool { return p&cutMask == 0 }

// None reports whether none is.
func (p Part) None() bool { return p&cutMask == allAges }

// Late reports whether the family should yield to smaller ones where the whole quota does not fit.
func (p Part) Late() bool { return p&late != 0 }

// Waits reports whether an unread key should pass the WaitingRoom before JudgeNew.
func (p Part) Waits() bool { return p&waits != 0 }

// Covers reports whether a key is minor. It must have the same lot each time.
func (p Part) Covers(idle uint32, lot uint8) bool {
	return Part(bits.Len32(idle)*lots+int(lot)) < allAges-(p&cutMask)
}

// Sample is an entry that a survey has seen.
type Sample struct {
	Family, Kin Family
	Bytes       int64
	Idle        uint32 // seconds, as in a Heat
}

// quota is the part of Returns that knows which keys are minor. What is not atomic needs its lock.
type quota struct {
	parts   [families]atomic.Uint32
	waiting atomic.Int64 // thousandths of the memory
	known   atomic.Bool

	surveys int
	stored  flow
	byAge   *[families][ageClasses]float32 // the parts of stored; nil before the first survey
	inflow  [families]float32              // unread keys, as parts of all that left the small queue up to the last epoch
	kin     [families]Family
}

// PartOf says which keys of a family are minor.
func (q *quota) PartOf(f Family) Part {
	if !q.known.Load() {
		return noPart
	}

	return Part(q.parts[f].Load())
}

// admits reports whether the quota has room for all unread keys of a family.
func (q *quota) admits(f Family) bool { return Part(q.parts[f].Load())&crowded == 0 }

// WaitingRoom returns how much of a memory is for keys that wait.
func (q *quota) WaitingRoom(memory int64) int64 { return memory / 1000 * q.waiting.Load() }

// Surveyed tells of a segment that was drawn by lot: its bytes, and some of its entries.
func (r *Returns) Surveyed(bytes int64, some []Sample) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.byAge == nil {
		r.byAge = new([families][ageClasses]float32)
	}

	var seen int64
	for _, s := range some {
		seen += s.Bytes
	}
	for _, s := range some {
		standsFor := float32(bytes) * float32(s.Bytes) / float32(seen)
		r.stored.bytes[s.Family] += standsFor
		r.byAge[s.Family][bits.Len32(s.Idle)] += standsFor
		r.kin[s.Family] = s.Kin
	}
	r.stored.all += float32(bytes)

	r.surveys++
	if r.surveys%epochSurveys != 0 {
		return
	}

	for f := range r.byAge {
		if r.stored.bytes[f] > 0 {
			fade(r.byAge[f][:])
		}

		// The first evictions have nothing else to go by.
		if r.unread.all == 0 {
			r.inflow[f] = 0
			if r.stored.bytes[f] > r.stored.all*bulkShare {
				r.inflow[f] = bulkShare
			}
		}
	}
	r.stored.age()
	r.allot()

	if r.surveys == LeastSurveys {
		r.known.Store(true)
	}
}

// demand is the part of the memory that a family has, or would have if its new keys were not evicted at once.
func (r *Returns) demand(f int) float32 {
	stored := r.stored.bytes[f] / (r.stored.all + 1)
	if stored > 0 && r.returning[f].Load() {
		return stored
	}

	return max(stored, r.inflow[f])
}

// allot shares the quota out.
func (r *Returns) allot() {
	var own, ofKin [families]float32
	order := make([]Family, 0, families)
	for f := range families {
		if r.stored.bytes[f] > 0 || r.inflow[f] > 0 || r.parts[f].Load() != 0 {
			own[f] = r.demand(f)
			ofKin[r.kin[f]] += own[f]
			order = append(order, Family(f))
		}
	}

	// Rows of one size can be fewer than the logins. They must not take most of the quota before those.
	turn := func(f Family) float32 {
		if own[f] < minorQuota/2 {
			return own[f]
		}
		return own[f] + ofKin[r.kin[f]]
	}
	slices.SortFunc(order, func(a, b Family) int { return cmp.Compare(turn(a), turn(b)) })

	left := float32(minorQuota)
	unreadLeft := left / 2 // they stay in the main queue for several turnovers
	var waiting float32

	for _, f := range order {
		var part Part
		share := own[f]
		modesty := min(max(2-2*ofKin[r.kin[f]]/bulkShare, 0), 1)
		if share > left {
			share = left * modesty
			part = r.cutAt(f, share)
		}

		switch {
		case r.inflow[f] <= unreadLeft:
			unreadLeft -= r.inflow[f]
		case r.returning[f].Load():
			part |= crowded
		case share > 0 && modesty > 0 && r.isEverRead(f):
			part |= crowded | waits
			waiting += share / 2 // the rest is for keys that have been read
		default:
			part = noPart
			share = 0
		}

		left -= share
		if share > 0 && left < minorQuota/2 {
			part |= late
		}
		if Part(r.parts[f].Load()) != part { // every eviction reads it, on any processor
			r.parts[f].Store(uint32(part))
		}
	}

	r.waiting.Store(int64(1000 * waiting))
}

// isEverRead tells sessions, of which some belong to people, from the keys of a scan.
func (r *Returns) isEverRead(f Family) bool { return r.read[f] > 0 || r.groups[f].returns > 0.1 }

// cutAt returns how many ages of a family do not fit into a share of the memory.
func (q *quota) cutAt(f Family, share float32) Part {
	left := share * q.stored.all
	if left == 0 {
		return allAges
	}

	for class, bytes := range q.byAge[f] {
		if bytes > left {
			return allAges - Part(class*lots) - Part(left/bytes*lots)
		}
		left -= bytes
	}

	return 0
}
