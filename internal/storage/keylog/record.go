package keylog

import "github.com/ringcache/ringcache/internal/protocol/dbkey"

// Flags say what has happened to a key.
type Flags uint8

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
)

// with returns the flags of one record for two changes.
func (f Flags) with(later Flags) Flags {
	const ofBoth = Redated | Fetched | Echo

	return (f & (Created | Outdates)) | (later & Outdates) | (f & later & ofBoth)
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
