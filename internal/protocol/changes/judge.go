package changes

import (
	"iter"
	"maps"
	"math"
	"slices"
)

// Verdict is what holds for an entry. The zero value means that it is current.
type Verdict struct {
	Outdated bool // it must be removed, and may not be fetched
	Renewed  bool // another copy may have a later deadline for it, which is the one that stays
	Fades    bool // only the Judge of Doubted says so
	Hidden   bool // only the Judge of Doubted says so
}

// Judge tells what the changes of one History mean for the entries of a copy with another.
// It keeps no reference to either, and so knows nothing of later changes.
type Judge struct {
	unseen map[uint64]unseenChanges
	begun  map[uint64]beginning
	sweeps []sweep // that the holder has not seen
	doubts []Doubt
	born   Stamp // of the holder
}

// unseenChanges is what has happened to a key outside the holder's position.
type unseenChanges struct {
	before  Stamp // it outdates what was set before this stamp; 0 if there is no change
	ended   Stamp // and what was created before this one: the end of those who have changed the key, if all have ended
	renewed bool
}

// beginning is what the holder's own log says about the age of an entry. 0 means that it is too old to matter.
type beginning struct {
	set          Stamp
	setOrCreated Stamp
}

// JudgedBy returns the Judge of the entries of h's holder.
//
// A holder asks it about its own entries when it learns from other. An owner asks it about the entries that
// it fetches: h is then the source's History, which other, the owner's, must have learned.
func (h *History) JudgedBy(other *History) *Judge {
	j := &Judge{born: h.Born}

	for _, last := range other.position.last {
		news := other.unseenBy(h.position, last)
		j.sweeps = append(j.sweeps, news.sweeps...)

		if (j.unseen == nil) && (len(news.records) > 0) {
			j.unseen = make(map[uint64]unseenChanges, len(news.records))
		}
		for _, r := range news.records {
			j.unseen[r.Key] = j.unseen[r.Key].with(r, news)
		}
	}

	j.sweeps = slices.DeleteFunc(j.sweeps, h.isSparedBy)
	j.readBeginnings(h, other)

	return j
}

// RenewSeen also calls those entries renewed whose renewals their holder, with the History h, has seen.
// A follower takes its owner's position at once, but the later deadlines only by and by.
func (j *Judge) RenewSeen(h *History) {
	for r := range h.Records(0) {
		if r.Kind != Renewed {
			continue
		}

		if j.unseen == nil {
			j.unseen = map[uint64]unseenChanges{}
		}
		j.unseen[r.Key] = j.unseen[r.Key].with(r, log{})
	}
}

// readBeginnings reads those of the holder's records that are late enough to spare an entry. A follower has none,
// so a cut costs it only what the cut brings, however long its log is.
// What the holder has seen and trimmed may still be in the other's log.
func (j *Judge) readBeginnings(holder, other *History) {
	earliest := Stamp(math.MaxInt64)
	for _, unseen := range j.unseen {
		if unseen.before > 0 {
			earliest = min(earliest, unseen.before)
		}
	}
	for _, s := range j.sweeps {
		earliest = min(earliest, s.before)
	}
	for _, d := range j.doubts {
		earliest = min(earliest, d.before)
	}

	for r := range holder.Records(earliest) {
		j.noteBeginning(r)
	}
	for _, last := range other.position.last {
		seen := other.logs.of(last.Writer).upTo(holder.position.seenOf(last))
		for _, r := range seen.after(earliest - 1).records {
			j.noteBeginning(r)
		}
	}
}

func (j *Judge) noteBeginning(r Record) {
	_, changed := j.unseen[r.Key]
	if (r.Kind > Created) || (!changed && !j.ConcernsAll()) {
		return
	}

	if j.begun == nil {
		j.begun = map[uint64]beginning{}
	}
	j.begun[r.Key] = j.begun[r.Key].with(r)
}

// isSparedBy tells whether a sweep that h has not seen concerns none of its entries.
func (h *History) isSparedBy(s sweep) bool {
	switch {
	case h.Born >= s.before:
		return true
	case s.kind == writeOff:
		return h.HasFollowed(s.lost)
	case s.kind == ofFollowers:
		return h.position.Last(s.lost) == 0
	case s.kind == voided:
		return (h.position.Last(s.lost) == 0) || (h.position.last[0].Writer.Since < s.lost.Since)
	}
	return false
}

func (u unseenChanges) with(r Record, of log) unseenChanges {
	if r.Kind == Renewed {
		u.renewed = true
		return u
	}

	u.before = max(u.before, of.clearlyAfter(r.Stamp))
	if of.end >= r.Stamp {
		u.ended = max(u.ended, of.end+1)
	} else {
		u.ended = math.MaxInt64
	}

	return u
}

func (b beginning) with(r Record) beginning {
	if r.Kind == Set {
		b.set = max(b.set, r.Stamp)
	}
	if (r.Kind == Set) || (r.Kind == Created) {
		b.setOrCreated = max(b.setOrCreated, r.Stamp)
	}

	return b
}

// ConcernsAll tells whether any entry can have a verdict. If not, only those of Keys can, and the holder
// need not walk over its slot.
func (j *Judge) ConcernsAll() bool { return (len(j.sweeps) > 0) || (len(j.doubts) > 0) }

// Keys returns the hashes of the keys with a record that the holder has not seen.
func (j *Judge) Keys() iter.Seq[uint64] { return maps.Keys(j.unseen) }

// Verdict judges the entry of a key. isIn tells whether the key is in a scope other than Everything.
//
// An entry is outdated by a change of its key that its copy has not seen, unless it was set clearly later.
// A sweep also spares one that was created clearly later. Otherwise the floors of a returning file would cost
// its stand-in each counter and collection that clients have begun there.
func (j *Judge) Verdict(key uint64, isIn func(Scope) bool) Verdict {
	unseen := j.unseen[key]
	begun := j.begun[key]
	concerns := func(scope Scope, before Stamp) bool {
		return (max(begun.setOrCreated, j.born) < before) && ((scope == Everything) || isIn(scope))
	}

	missedRecord := (begun.set < unseen.before) && (max(begun.setOrCreated, j.born) < unseen.ended)
	missedSweep := slices.ContainsFunc(j.sweeps, func(s sweep) bool { return (s.kind != renewalFloor) && concerns(s.scope, s.before) })
	if missedRecord || missedSweep {
		return Verdict{Outdated: true}
	}

	// What is left of the sweeps that concern the key are floors of renewals.
	renewedUnlisted := slices.ContainsFunc(j.sweeps, func(s sweep) bool { return concerns(s.scope, s.before) })

	return Verdict{
		Renewed: unseen.renewed || renewedUnlisted,
		Fades:   slices.ContainsFunc(j.doubts, func(d Doubt) bool { return !d.Hides && concerns(d.Scope, d.before) }),
		Hidden:  slices.ContainsFunc(j.doubts, func(d Doubt) bool { return d.Hides && concerns(d.Scope, d.before) }),
	}
}

// SparesAll tells whether no entry has a verdict.
func (j *Judge) SparesAll() bool { return !j.ConcernsAll() && (len(j.unseen) == 0) }

// OutdatesAll tells whether every entry is outdated.
func (j *Judge) OutdatesAll() bool {
	var latest Stamp
	for _, begun := range j.begun {
		latest = max(latest, begun.setOrCreated)
	}
	return slices.ContainsFunc(j.sweeps, func(s sweep) bool {
		return (s.kind != renewalFloor) && (s.scope == Everything) && (latest < s.before)
	})
}

// OutdatesAny tells whether an entry may be outdated.
func (j *Judge) OutdatesAny() bool {
	for _, unseen := range j.unseen {
		if unseen.before > 0 {
			return true
		}
	}
	return slices.ContainsFunc(j.sweeps, func(s sweep) bool { return s.kind != renewalFloor })
}

// Guesses tells whether entries are outdated only because nobody can name the changes that they have missed.
func (j *Judge) Guesses() bool {
	return slices.ContainsFunc(j.sweeps, func(s sweep) bool { return (s.kind != renewalFloor) && (s.kind != removal) })
}

// RenewsAny tells whether another copy may have a later deadline for an entry.
func (j *Judge) RenewsAny() bool {
	for _, unseen := range j.unseen {
		if unseen.renewed {
			return true
		}
	}
	return slices.ContainsFunc(j.sweeps, func(s sweep) bool { return s.kind == renewalFloor })
}
