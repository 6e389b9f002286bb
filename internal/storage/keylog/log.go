package keylog

import (
	"bytes"
	"math/bits"
	"slices"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

const (
	// minIndex is the least length of an index: one cache line.
	minIndex = 16
	// keptBytes is how much memory a Log keeps when a burst is over.
	keptBytes = 1 << 10
)

// Log has the records of one shard that one follower has not confirmed, in the order of their first changes.
// A record's number counts all records so far:
//
//	first ......... confirmed ......... cut ............ next ............ end()
//	   to be freed        applied there,     kept aside there,      waiting
//	                      or on their way    or on their way
//
// A record that waits takes in the later changes of its key. So a hot key keeps its turn, and costs one record.
type Log struct {
	records []record
	names   []byte

	first, confirmed, cut, next uint64
	confirmations               uint64 // of the Follower, when confirmed was last brought up to date

	// index finds the waiting record of a key. It is a hash table of the low halves of numbers, in which 0 is free.
	// Records before a flush are not in it: a value that is read for them would be flushed again.
	index   []uint32
	indexed int    // places that are not free, also if their records wait no more
	flushed uint64 // the number behind the latest flush

	newest  Stamp // of any record so far
	floor   Stamp // of the records that the follower has confirmed
	taken   Stamp // of those before next
	cutAt   Stamp // of those before cut
	weight  int   // of the waiting records
	counted int   // how much of that is in Follower.weight
	longest int   // records since shrink
	bytes   int   // that Follower.bytes has of this Log

	// For those who do not hold the shard:
	oldest  atomic.Int64 // no change behind the cut has a lower stamp; 0: there is none
	waiting atomic.Int64
}

func newLog() *Log { return &Log{first: 1, confirmed: 1, cut: 1, next: 1} }

func (l *Log) end() uint64 { return l.first + uint64(len(l.records)) }

// Waiting is how many records have not been taken.
func (l *Log) Waiting() int { return int(l.end() - l.next) }

// Peek returns a waiting record; 0 is the next one.
func (l *Log) Peek(i int) Record { return l.at(l.next + uint64(i)) }

// Take returns the next waiting record. Later changes of its key get another, so its value must be read afterwards.
func (l *Log) Take() Record {
	r := l.at(l.next)
	l.next++
	l.taken = max(l.taken, r.Last)
	l.weight -= weightOf(r.Name)

	return r
}

// Newest returns the stamp of the latest change.
func (l *Log) Newest() Stamp { return l.newest }

func (l *Log) at(number uint64) Record {
	r := &l.records[number-l.first]

	return Record{Name: l.names[l.nameStart(number):r.nameEnd], First: r.first, Last: r.last, Slot: r.slot, Flags: r.flags}
}

func (l *Log) nameStart(number uint64) uint32 {
	if number == l.first {
		return 0
	}

	return l.records[number-l.first-1].nameEnd
}

// find returns the waiting record of a key. If there is none, it returns the place in the index for a new one.
func (l *Log) find(c *Change) (waiting *record, place *uint32) {
	hash := hashOf(c.Slot, c.Hash)
	end := l.end()
	findable := end - max(l.next, l.flushed)
	mask := uint32(len(l.index) - 1)

	for i := hash & mask; ; i = (i + 1) & mask {
		back := uint64(uint32(end) - l.index[i])
		if (l.index[i] == 0) || (back == 0) || (back > findable) {
			if place == nil {
				place = &l.index[i]
			}
			if l.index[i] == 0 {
				return nil, place
			}
			continue
		}

		r := &l.records[end-back-l.first]
		if (r.hash == hash) && (r.slot == c.Slot) && c.hasName(l.at(end-back).Name) {
			return r, nil
		}
	}
}

func (c *Change) hasName(name []byte) bool {
	db, key := dbkey.Split(name)

	return (db == c.DB) && bytes.Equal(key, c.Key)
}

// fitIndex leaves at least half of the index free.
func (l *Log) fitIndex() {
	if 2*l.indexed < len(l.index) {
		return
	}

	from := max(l.next, l.flushed)
	l.indexed = int(l.end() - from)
	if 3*l.indexed < len(l.index) {
		clear(l.index)
	} else {
		l.index = make([]uint32, max(1<<bits.Len(uint(3*l.indexed)), minIndex))
	}

	mask := uint32(len(l.index) - 1)
	for number := from; number < l.end(); number++ {
		i := l.records[number-l.first].hash & mask
		for l.index[i] != 0 {
			i = (i + 1) & mask
		}
		l.index[i] = uint32(number)
	}
}

// add appends a record. place is the result of find, or nil for a flush.
func (l *Log) add(c *Change, stamp Stamp, place *uint32) {
	// append would grow them by a quarter at a time, and leave four times their size as garbage.
	if len(l.records) == cap(l.records) {
		l.records = slices.Grow(l.records, len(l.records))
	}
	if len(l.names)+len(c.Key) > cap(l.names) {
		l.names = slices.Grow(l.names, len(l.names))
	}

	from := len(l.names)
	if place == nil {
		l.names = append(l.names, c.Key...)
		l.flushed = l.end() + 1
	} else {
		l.names = dbkey.Append(l.names, c.DB, c.Key)
		if *place == 0 {
			l.indexed++
		}
		*place = uint32(l.end())
	}

	l.records = append(l.records, record{stamp, stamp, hashOf(c.Slot, c.Hash), uint32(len(l.names)), c.Slot, c.Flags})
	l.weight += weightOf(l.names[from:])
	l.longest = max(l.longest, len(l.records))
}

// confirm frees the records before the cut, if the follower has answered since the last call.
//
// Nothing else moves a name. A follower does not answer while its Log is being read, so a Record stays valid
// although reading its key may add another, by finding it expired.
func (l *Log) confirm(confirmations uint64) {
	if l.confirmations == confirmations {
		return
	}
	l.confirmations = confirmations
	l.confirmed = l.cut
	l.floor = l.cutAt

	// Moving the rest to the front pays only when that frees a good part.
	done := int(l.confirmed - l.first)
	if (done == 0) || (done < len(l.records)/4) {
		return
	}

	freed := l.nameStart(l.confirmed)
	l.names = append(l.names[:0], l.names[freed:]...)
	l.records = append(l.records[:0], l.records[done:]...)
	for i := range l.records {
		l.records[i].nameEnd -= freed
	}
	l.first = l.confirmed
}

func (l *Log) memory() int { return cap(l.records)*recordBytes + cap(l.names) + 4*len(l.index) }

// shrink gives back the memory that was not needed since the last call.
func (l *Log) shrink() {
	unused := (cap(l.records) > 8*l.longest) || (l.longest == 0)
	if unused && (l.memory() > keptBytes) {
		l.records = append([]record(nil), l.records...)
		l.names = append([]byte(nil), l.names...)
		l.index = nil
	}

	l.longest = len(l.records)
}
