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
}

// unseenChanges is what has happened to a key outside the holder's position.
type unseenChanges struct {
	changed Stamp // the last change; 0 if there is none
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
	j := &Judge{unseen: map[uint64]unseenChanges{}}

	for _, last := range other.position.last {
		news := other.unseenBy(h.position, last)
		j.sweeps = append(j.sweeps, news.sweeps...)

		for _, r := range news.records {
			j.unseen[r.Key] = j.unseen[r.Key].with(r)
		}
	}

	j.sweeps = slices.DeleteFunc(j.sweeps, func(s sweep) bool { return (s.kind == writeOff) && h.hasFollowed(s.lost) })
	j.readBeginnings(h)

	return j
}

// Doubted returns the Judge that tells which entries of h's holder fade or are hidden.
func (h *History) Doubted() *Judge {
	j := &Judge{doubts: h.Doubts()}
	j.readBeginnings(h)

	return j
}

// readBeginnings reads those of the holder's records that are late enough to spare an entry. A follower has none,
// so a cut costs it only what the cut brings, however long its log is.
func (j *Judge) readBeginnings(holder *History) {
	earliest := Stamp(math.MaxInt64)
	for _, unseen := range j.unseen {
		if unseen.changed > 0 {
			earliest = min(earliest, unseen.changed+ClearlyLater)
		}
	}
	for _, s := range j.sweeps {
		earliest = min(earliest, s.before)
	}
	for _, d := range j.doubts {
		earliest = min(earliest, d.before)
	}

	j.begun = map[uint64]beginning{}
	for _, l := range holder.logs {
		for _, r := range l.after(earliest - 1).records {
			if _, changed := j.unseen[r.Key]; changed || j.ConcernsAll() {
				j.begun[r.Key] = j.begun[r.Key].with(r)
			}
		}
	}
}

func (u unseenChanges) with(r Record) unseenChanges {
	if r.Kind == Renewed {
		u.renewed = true
	} else {
		u.changed = max(u.changed, r.Stamp)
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
		return (begun.setOrCreated < before) && ((scope == Everything) || isIn(scope))
	}

	missedRecord := (unseen.changed > 0) && (begun.set < unseen.changed+ClearlyLater)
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
