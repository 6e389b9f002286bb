// Package dbkey owns the name of a key together with its database, one string of bytes. Queues,
// tables and messages that hold keys of all databases hold such names, and need to know nothing more.
//
// The name of a key of database 0 is the key itself, as in the releases without databases. Any other
// name is a marker, the database and the key. A key of database 0 that begins with the marker gets
// that long form too, so no client can reach into another database by its choice of key.
//
// The package never hashes a name to a slot: the slot is that of the key. It has no state.
package dbkey

import (
	"encoding/binary"
	"strconv"
)

// DB is the number of a database.
type DB uint16

const (
	// MaxDatabases is how many databases a record can tell apart.
	MaxDatabases = 1024
	// DefaultDatabases is how many a node has unless it is told otherwise, as Redis has.
	DefaultDatabases = 16
)

// marker begins a long name. Names are sent and stored, so it must not change. It is no valid UTF-8,
// and long enough that no key of an earlier release begins with it by chance.
const marker = "\xff\x00rcdb\x00\xfe"

// Overhead is how much longer than its key a name is at most.
const Overhead = len(marker) + 2

// wholeBit in the number of a database makes a name stand for all of its keys.
const wholeBit = 1 << 15

// Plain reports whether a name is its own key, in database 0. Earlier releases know no others.
func Plain[T string | []byte](name T) bool {
	return len(name) < Overhead || name[0] != marker[0] || string(name[:len(marker)]) != marker
}

// Append appends the name of a key to dst.
func Append(dst []byte, db DB, key []byte) []byte {
	if db != 0 || !Plain(key) {
		dst = binary.BigEndian.AppendUint16(append(dst, marker...), uint16(db))
	}
	return append(dst, key...)
}

// Name returns the name of a key, which may be the key's own bytes.
func Name(db DB, key []byte) []byte {
	if db == 0 && Plain(key) {
		return key
	}
	return Append(make([]byte, 0, Overhead+len(key)), db, key)
}

// Split returns the database and the key of a name. The key is a part of it.
func Split[T string | []byte](name T) (DB, T) {
	if Plain(name) {
		return 0, name
	}
	return numberIn(name) % MaxDatabases, name[Overhead:]
}

func numberIn[T string | []byte](name T) DB {
	return DB(name[len(marker)])<<8 | DB(name[len(marker)+1])
}

// Key returns the key of a name.
func Key[T string | []byte](name T) T {
	_, key := Split(name)
	return key
}

// NameString is Name for a key that is a string.
func NameString(db DB, key string) string {
	if db == 0 && Plain(key) {
		return key
	}
	return string(Name(db, []byte(key)))
}

// Whole returns the name that stands for all keys of a database. It is the name of no key.
func Whole(db DB) []byte { return Append(nil, db|wholeBit, nil) }

// IsWhole reports whether Whole has made a name. Split tells its database.
func IsWhole(name []byte) bool { return !Plain(name) && numberIn(name)&wholeBit != 0 }

// MaxPrefix is the longest prefix by which keys can be deleted.
const MaxPrefix = 512

// prefixMark follows the name of a whole database in that of a prefix.
const prefixMark = '*'

// Prefix returns the name that stands for the keys of a database that begin with a text. IsWhole is
// true of it, so that whoever does not know such names errs on the side of too many keys.
func Prefix(db DB, text string) []byte { return append(append(Whole(db), prefixMark), text...) }

// SplitPrefix is the inverse of Prefix; ok is false for any other name.
func SplitPrefix(name []byte) (db DB, text string, ok bool) {
	db, rest := Split(name)
	if !IsWhole(name) || len(rest) < 2 || len(rest) > 1+MaxPrefix || rest[0] != prefixMark {
		return 0, "", false
	}
	return db, string(rest[1:]), true
}

// unlessBit in the number of a database makes a name conditional.
const unlessBit = 1 << 14

// AppendUnless appends the name that stands for a key unless its value has a digest. Whoever does not
// know such names takes it for that of a key which does not exist.
func AppendUnless(dst, name []byte, digest uint64) []byte {
	db, key := Split(name)
	dst = Append(dst, db|unlessBit, key)

	return binary.BigEndian.AppendUint64(dst, digest)
}

// SplitUnless is the inverse of AppendUnless; ok is false for any other name.
func SplitUnless(conditional []byte) (name []byte, digest uint64, ok bool) {
	db, rest := Split(conditional)
	if Plain(conditional) || (numberIn(conditional)&unlessBit == 0) || (len(rest) < 8) {
		return nil, 0, false
	}

	end := len(rest) - 8

	return Name(db, rest[:end]), binary.BigEndian.Uint64(rest[end:]), true
}

// String returns the number in decimal digits.
func (db DB) String() string { return strconv.Itoa(int(db)) }
