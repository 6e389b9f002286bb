// Package rdb owns Redis's serialisation of one value, the payload of DUMP and RESTORE. It reads
// strings, lists, sets, sorted sets and hashes in every encoding that Redis up to 8 and Valkey up to 9
// write, and writes them in the plainest one, which all of those read.
//
// A payload is a byte for the encoding, the value as in an RDB file, the version of the format, and
// a checksum. The package never reads a file, and trusts no length. It has no state.
package rdb

import (
	"encoding/binary"
	"errors"
)

// Type is the type of a value, as the command TYPE names it.
type Type string

// The types that ring-cache stores.
const (
	String    Type = "string"
	List      Type = "list"
	Set       Type = "set"
	SortedSet Type = "zset"
	Hash      Type = "hash"
)

// Stored reports whether ring-cache has a type.
func (t Type) Stored() bool {
	return t == String || t == List || t == Set || t == SortedSet || t == Hash
}

// Element is a part of a value. A string has one.
type Element struct {
	Member   []byte  // a string, an item of a list, a member, or a field
	Value    []byte  // of a field
	Score    float64 // in a sorted set
	Deadline int64   // of a field, in Unix ms; 0 for none
}

// What is wrong with a payload.
var (
	ErrChecksum = errors.New("the payload's checksum is wrong")
	ErrDamaged  = errors.New("the payload is damaged")
	ErrType     = errors.New("the payload has a type that ring-cache lacks, such as a stream or a module's")
	ErrTooLarge = errors.New("the value in the payload is too large")
)

// The encodings. Redis and Valkey agree on the numbers below 22.
const (
	encString         = 0
	encList           = 1
	encSet            = 2
	encSortedSetText  = 3
	encHash           = 4
	encSortedSet      = 5
	encZipmap         = 9
	encListZiplist    = 10
	encIntset         = 11
	encSortedZiplist  = 12
	encHashZiplist    = 13
	encQuicklist      = 14
	encHashListpack   = 16
	encSortedListpack = 17
	encQuicklist2     = 18
	encSetListpack    = 20

	// Hashes whose fields have deadlines. The drafts are those of Redis 7.4's release candidates.
	encTimedDraft         = 22
	encTimedListpackDraft = 23
	encTimed              = 24
	encTimedListpack      = 25
	encTimedValkey        = 22
)

// Versions of the format. A server refuses one above its own, so a payload states the least that has
// its encoding.
const (
	versionPlain  = 6  // Redis 2.6
	versionScores = 8  // Redis 4.0
	versionTimed  = 12 // Redis 7.4
	versionValkey = 80 // Valkey 9.0; from here on the numbers are Valkey's
)

// footer is the size of the version and the checksum.
const footer = 2 + 8

// Seal makes a payload of the encoding and the value that dst has from start on.
func Seal(dst []byte, start, version int) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, uint16(version))
	return binary.LittleEndian.AppendUint64(dst, Checksum(0, dst[start:]))
}

// Payload is a serialised value whose checksum is right. It borrows its bytes.
type Payload struct {
	encoding byte
	valkey   bool
	body     []byte
}

// Open checks the checksum of a payload, and that its type is known.
func Open(payload []byte) (Payload, error) {
	end := len(payload) - footer
	if end < 1 || binary.LittleEndian.Uint64(payload[end+2:]) != Checksum(0, payload[:end+2]) {
		return Payload{}, ErrChecksum
	}
	p := Payload{payload[0], binary.LittleEndian.Uint16(payload[end:]) >= versionValkey, payload[1:end]}
	if p.Type() == "" {
		return p, ErrType
	}
	return p, nil
}

// Type returns the type of the value.
func (p Payload) Type() Type {
	switch p.encoding {
	case encString:
		return String
	case encList, encListZiplist, encQuicklist, encQuicklist2:
		return List
	case encSet, encIntset, encSetListpack:
		return Set
	case encSortedSetText, encSortedSet, encSortedZiplist, encSortedListpack:
		return SortedSet
	case encHash, encZipmap, encHashZiplist, encHashListpack, encTimedDraft:
		return Hash
	case encTimedListpackDraft, encTimed, encTimedListpack:
		if !p.valkey {
			return Hash
		}
	}
	return ""
}
