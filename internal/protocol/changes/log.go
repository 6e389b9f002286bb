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
	Key   uint64 // the fingerprint of the key and its database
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
	before Stamp  // it spares entries that were set or created at this stamp or later
	lost   Writer // of a writeOff, or of ofFollowers
}

// floorAt returns a sweep that spares what is clearly later than its stamp.
func floorAt(stamp Stamp, kind sweepKind, scope Scope) sweep {
	return sweep{stamp: stamp, kind: kind, scope: scope, before: stamp + ClearlyLater}
}

// reaching returns s as it is for a change that was made at a later time than its stamp says.
func (s sweep) reaching(made Stamp) sweep {
	s.before = max(s.before, made+ClearlyLater)
	return s
}

type sweepKind uint8

const (
	// removal has removed the keys: a flush, a purge, or the end of a Doubt.
	removal sweepKind = iota
	// floor stands for records that were trimmed. Any of the keys may have changed.
	floor
	// renewalFloor stands for trimmed renewals. Any of the keys may have a later deadline.
	renewalFloor
	// writeOff is a removal of the entries that may have missed the changes of a lost Writer. It spares a copy
	// that has followed that Writer, which may have been only on the other side of a partition.
	writeOff

	// ofFollowers is a removal that concerns only the copies which list a Writer.
	ofFollowers

	// voided stands for changes of a newcomer that were not meant for its host. It concerns only the copies that began with
	// the newcomer's first Writer. One of the host's lists that Writer too, once it has met any of them.
	voided
)

// log has the changes of one Writer. Both lists are in the order of their stamps.
type log struct {
	records []Record
	sweeps  []sweep
	end     Stamp // see History.End; 0: the Writer may have gone on
}

func (l log) isEmpty() bool { return (len(l.records) == 0) && (len(l.sweeps) == 0) }

func (l log) clone() log { return log{slices.Clone(l.records), slices.Clone(l.sweeps), l.end} }

// after returns the part above a stamp. It shares memory with l.
func (l log) after(stamp Stamp) log {
	records, _ := slices.BinarySearchFunc(l.records, stamp+1, func(r Record, s Stamp) int { return cmp.Compare(r.Stamp, s) })
	sweeps, _ := slices.BinarySearchFunc(l.sweeps, stamp+1, func(w sweep, s Stamp) int { return cmp.Compare(w.stamp, s) })

	return log{l.records[records:], l.sweeps[sweeps:], l.end}
}

// upTo returns the part that after leaves out. It shares memory with l.
func (l log) upTo(stamp Stamp) log {
	later := l.after(stamp)

	return log{l.records[:len(l.records)-len(later.records)], l.sweeps[:len(l.sweeps)-len(later.sweeps)], l.end}
}

// newest returns the highest stamp in l; 0 if it is empty.
func (l log) newest() (newest Stamp) {
	if len(l.records) > 0 {
		newest = l.records[len(l.records)-1].Stamp
	}
	if len(l.sweeps) > 0 {
		newest = max(newest, l.sweeps[len(l.sweeps)-1].stamp)
	}

	return newest
}

// add inserts a sweep. Two floors of one kind and scope become one, so trimming does not lengthen a log.
func (l *log) add(s sweep) {
	if (s.kind == floor) || (s.kind == renewalFloor) {
		same := func(old sweep) bool { return (old.kind == s.kind) && (old.scope == s.scope) }
		if i := slices.IndexFunc(l.sweeps, same); i >= 0 {
			s.stamp = max(s.stamp, l.sweeps[i].stamp)
			s.before = max(s.before, l.sweeps[i].before)
			l.sweeps = slices.Delete(l.sweeps, i, i+1)
		}
	}

	l.sweeps = slices.Insert(l.sweeps, len(l.upTo(s.stamp).sweeps), s)
}

// trimRecords replaces the chosen records up to a stamp by floors. The scope must have all of their keys.
//
// A floor has the stamp of the last record that it stands for, and not upTo. So a copy that was away while
// nothing changed is behind no floor.
func (l *log) trimRecords(upTo Stamp, scope Scope, chosen func(Record) bool) {
	var lastChange, lastRenewal Stamp

	older := l.upTo(upTo).records
	kept := slices.DeleteFunc(older, func(r Record) bool {
		switch {
		case !chosen(r):
			return false
		case r.Kind == Renewed:
			lastRenewal = r.Stamp
		default:
			lastChange = r.Stamp
		}

		return true
	})
	l.records = slices.Delete(l.records, len(kept), len(older))

	// A log is trimmed to get memory back, and a slice keeps its array.
	if len(l.records) < cap(l.records)/4 {
		l.records = append([]Record(nil), l.records...)
	}

	if lastChange > 0 {
		l.add(floorAt(lastChange, floor, scope))
	}
	if lastRenewal > 0 {
		l.add(floorAt(lastRenewal, renewalFloor, scope))
	}
}

// trim replaces all up to a stamp by at most two floors. Only write-offs stay, of which there is one for each
// lost Writer: as a floor, one would cost that Writer and its followers their entries.
func (l *log) trim(upTo Stamp) {
	trimmed := l.upTo(upTo).sweeps
	l.sweeps = slices.Clone(l.after(upTo).sweeps)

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

// clearlyAfter returns from which stamp on a write counts as later than a change of this log.
func (l log) clearlyAfter(change Stamp) Stamp {
	if l.end >= change {
		return min(change+ClearlyLater, l.end+1)
	}
	return change + ClearlyLater
}
