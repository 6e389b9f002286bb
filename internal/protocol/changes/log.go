package changes

import (
	"cmp"
	"slices"
)

// Kind says what a change has done to its key.
type Kind uint8

const (
	// Set has replaced whatever the key had, without looking at it.
	Set Kind = iota
	// Created has made an entry because it found none, as the first HSET or INCR does.
	Created
	// Changed is any other write, and a delete. A first or shorter TTL is one too.
	Changed
	// Renewed has given an entry a later deadline. It outdates nothing.
	Renewed
)

// Record says that a key was changed. Expiry and eviction make none.
type Record struct {
	Key   uint64 // the hash of the key and its database
	Stamp Stamp
	Kind  Kind
	Class bool // the key has a class, so TrimUnclassed keeps the record
}

// Scope names many keys, such as those of a database or a prefix. This package only compares scopes, and
// asks its caller whether a key is in one.
type Scope string

// Everything is the Scope of all keys of the slot.
const Everything Scope = ""

// sweep is a record for many keys.
type sweep struct {
	stamp  Stamp
	kind   sweepKind
	scope  Scope
	before Stamp // it spares entries that were set or created at this stamp or later
}

type sweepKind uint8

const (
	// removal has removed the keys: a flush, a purge, or the end of a Doubt.
	removal sweepKind = iota
	// floor stands for records that were trimmed. Any of the keys may have changed.
	floor
	// renewalFloor stands for trimmed renewals. Any of the keys may have a later deadline.
	renewalFloor
)

// log has the changes of one Writer. Both lists are in the order of their stamps.
type log struct {
	records []Record
	sweeps  []sweep
}

func (l log) isEmpty() bool { return (len(l.records) == 0) && (len(l.sweeps) == 0) }

func (l log) clone() log { return log{slices.Clone(l.records), slices.Clone(l.sweeps)} }

// after returns the part above a stamp. It shares memory with l.
func (l log) after(stamp Stamp) log {
	records, _ := slices.BinarySearchFunc(l.records, stamp+1, func(r Record, s Stamp) int { return cmp.Compare(r.Stamp, s) })
	sweeps, _ := slices.BinarySearchFunc(l.sweeps, stamp+1, func(w sweep, s Stamp) int { return cmp.Compare(w.stamp, s) })

	return log{l.records[records:], l.sweeps[sweeps:]}
}

// add inserts a sweep. Two floors of one kind and scope become one, so trimming does not lengthen a log.
func (l *log) add(s sweep) {
	same := func(old sweep) bool { return (s.kind != removal) && (old.kind == s.kind) && (old.scope == s.scope) }
	if i := slices.IndexFunc(l.sweeps, same); i >= 0 {
		s.stamp = max(s.stamp, l.sweeps[i].stamp)
		s.before = max(s.before, l.sweeps[i].before)
		l.sweeps = slices.Delete(l.sweeps, i, i+1)
	}

	earlier := len(l.sweeps) - len(l.after(s.stamp).sweeps)
	l.sweeps = slices.Insert(l.sweeps, earlier, s)
}

// trimRecords replaces the chosen records up to a stamp by floors. The scope must have all of their keys.
//
// A floor has the stamp of the last record that it stands for, and not upTo. So a copy that was away while
// nothing changed is behind no floor.
func (l *log) trimRecords(upTo Stamp, scope Scope, chosen func(Record) bool) {
	var lastChange, lastRenewal Stamp

	l.records = slices.DeleteFunc(l.records, func(r Record) bool {
		switch {
		case (r.Stamp > upTo) || !chosen(r):
			return false
		case r.Kind == Renewed:
			lastRenewal = r.Stamp
		default:
			lastChange = r.Stamp
		}

		return true
	})

	if lastChange > 0 {
		l.add(sweep{lastChange, floor, scope, lastChange + ClearlyLater})
	}
	if lastRenewal > 0 {
		l.add(sweep{lastRenewal, renewalFloor, scope, lastRenewal + ClearlyLater})
	}
}

// trim replaces all up to a stamp by at most two floors.
func (l *log) trim(upTo Stamp) {
	kept := l.after(upTo).sweeps
	trimmed := l.sweeps[:len(l.sweeps)-len(kept)]
	l.sweeps = slices.Clone(kept)

	for _, s := range trimmed {
		if s.kind == removal {
			s.kind = floor
		}
		s.scope = Everything
		l.add(s)
	}

	l.trimRecords(upTo, Everything, func(Record) bool { return true })
}

// compact keeps only the last record of each kind for each key. A copy that lacks an earlier one lacks the
// last one too, so no verdict changes.
func (l *log) compact() {
	last := make(map[Record]Stamp, len(l.records))
	for _, r := range l.records {
		last[Record{Key: r.Key, Kind: r.Kind}] = r.Stamp
	}

	l.records = slices.DeleteFunc(l.records, func(r Record) bool { return r.Stamp < last[Record{Key: r.Key, Kind: r.Kind}] })
}
