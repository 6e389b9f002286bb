// Package keypattern owns what people mean when they name keys in a rule, a flag or the console:
// how that is spelled, which keys fit, and which users may speak of them.
//
//	user:1          one key, in every database
//	user:*          the keys with a prefix, in every database
//	"a b"  "a b"*   the same, with Go's escapes
//	db3:"user:"*    the same, in one database
//
// Where one stored key is meant, as in a list of hot keys, no database means database 0.
//
// The package never knows what a rule does, nor the globs of KEYS and ACLs. Its values are immutable.
package keypattern

import (
	"cmp"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// Pattern is a key or a prefix, in one database or in all. Equal patterns compare equal.
type Pattern struct {
	Key    string
	Prefix bool
	Scope
}

// Scope is the databases of a pattern. The zero value is all of them.
type Scope struct {
	OneDB bool
	DB    dbkey.DB // 0 unless OneDB
}

// Only returns the scope of one database.
func Only(db dbkey.DB) Scope { return Scope{OneDB: true, DB: db} }

// Includes reports whether a database is in the scope.
func (s Scope) Includes(db dbkey.DB) bool { return !s.OneDB || s.DB == db }

// All returns the pattern that every key fits.
func All() Pattern { return Pattern{Prefix: true} }

// In returns the same keys in another scope.
func (p Pattern) In(s Scope) Pattern {
	p.Scope = s
	return p
}

// Name returns Key as a name of package dbkey, in database 0 if the pattern has none.
func (p Pattern) Name() string { return dbkey.NameString(p.DB, p.Key) }

// Fits reports whether a key of a database fits a pattern. It does not allocate.
func Fits[T string | []byte](p *Pattern, db dbkey.DB, key T) bool {
	n := len(p.Key)
	return (len(key) == n || (p.Prefix && len(key) > n)) && string(key[:n]) == p.Key && p.Includes(db)
}

// Matches is Fits for a name of package dbkey.
func (p Pattern) Matches(name string) bool {
	db, key := dbkey.Split(name)
	return Fits(&p, db, key)
}

// Covers reports whether all keys of another pattern fit.
func (p Pattern) Covers(o Pattern) bool {
	return Fits(&p, o.DB, o.Key) && (p.Prefix || !o.Prefix) && (o.OneDB || !p.OneDB)
}

// Overlaps reports whether some key fits both patterns.
func (p Pattern) Overlaps(o Pattern) bool {
	db := max(p.DB, o.DB)
	return p.Includes(db) && o.Includes(db) && (Fits(&p, db, o.Key) || Fits(&o, db, p.Key))
}

// Compare orders patterns so that the first one that a key fits is the narrowest: the longer text
// comes first, then a key before a prefix, then one database before all.
func Compare(a, b Pattern) int {
	return cmp.Or(cmp.Compare(len(b.Key), len(a.Key)), cmp.Compare(a.width(), b.width()), cmp.Compare(a.Key, b.Key), cmp.Compare(a.DB, b.DB))
}

func (p Pattern) width() (n int) {
	if p.Prefix {
		n += 2
	}
	if !p.OneDB {
		n++
	}
	return n
}
