package keylog

import (
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// Flags say what has happened to a key.
type Flags uint16

const (
	// Outdates says that a copy which lacks the change has an old value, or lives too long. A renewal, an expiry
	// and an eviction do not.
	Outdates Flags = 1 << iota
	// Flush says that the slot has lost all keys of the database that the name stands for. An empty name stands for all.
	Flush
	// Created says that the key had no value, neither here nor at a previous owner. So no follower has one.
	Created
	// Redated says that only the deadline has changed.
	Redated
	// Fetched says that the value has come from a previous owner, and not from a client.
	Fetched
	// Echo says that the previous owner, should it be the follower, can do without a fetched value until the import is over.
	Echo
	// Class says that the key has a class. It is set only while the Follower is Crowded.
	Class

	// ByClient says that the change log has this change too. Unless it Outdates, it is a renewal.
	ByClient

	// Anew says that the value owes nothing to an earlier one, and Blind that the client has not even looked for one.
	Anew
	Blind

	// Purge is set beside Flush if only the keys of a prefix have gone. The name is a changes.Scope.
	Purge
)

// with returns the flags of one record for two changes.
func (f Flags) with(later Flags) Flags {
	const ofBoth = Redated | Fetched | Echo

	const ofEither = Outdates | ByClient | Anew

	blind := f & Blind
	if later&Anew != 0 {
		blind = later & Blind
	}
	return (f & Created) | ((f | later) & ofEither) | (f & later & ofBoth) | blind
}

// lateBy is for how long a record may have waited and still date its value by its last change.
const lateBy = changes.ClearlyLater / 4

// Kind returns what a record that is ByClient says of its key.
func (r Record) Kind() changes.Kind {
	switch {
	case r.Flags&Outdates == 0:
		return changes.Renewed
	case (r.Flags&Anew == 0) || (r.Last-r.First > lateBy):
		return changes.Changed
	case r.Flags&Blind == 0:
		return changes.Created
	}
	return changes.Set
}

// Change is what a writer tells of one key.
type Change struct {
	Key   []byte // borrowed
	Hash  uint64 // of the key and its database
	Slot  uint16
	DB    dbkey.DB
	Flags Flags
}

// Record is one or more changes of a key.
type Record struct {
	Name        []byte // package dbkey; valid as long as the shard is held
	First, Last Stamp
	Slot        uint16
	Flags       Flags
}

// record is a Record without a pointer, which the garbage collector would have to follow.
type record struct {
	first, last Stamp
	hash        uint32
	nameEnd     uint32 // in Log.names; the name begins where that of the record before ends
	slot        uint16
	flags       Flags
}

const (
	recordBytes = 32
	// nameBytes is the length of a name from which its record weighs one more.
	nameBytes = 96
)

// weightOf is what a record counts against MaxWaiting, which so bounds both the records and their names.
func weightOf(name []byte) int { return 1 + len(name)/nameBytes }

// hashOf is what the index knows a key by.
func hashOf(slot uint16, hash uint64) uint32 {
	return uint32(((hash + uint64(slot)) * 0x9e3779b97f4a7c15) >> 32)
}
