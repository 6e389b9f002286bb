package keypattern

import (
	"fmt"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// Reader is a user whose rights to keys may be limited.
type Reader interface {
	// ReadableIn returns the databases in which the user may read a key, or every key with that
	// prefix. They are sorted, and left out if it is all of them.
	ReadableIn(key string, prefix bool) (some []dbkey.DB, all bool)
}

// ReadableBy reports whether a user may read every key that fits.
func (p Pattern) ReadableBy(user Reader) bool {
	some, all := user.ReadableIn(p.Key, p.Prefix)
	return all || (p.OneDB && slices.Contains(some, p.DB))
}

// VisibleTo reports whether a user is told of a rule for the pattern. A prefix of all databases
// concerns the users of each. A single key was most likely copied from a list, and so is one of database 0.
func (p Pattern) VisibleTo(user Reader) bool {
	some, all := user.ReadableIn(p.Key, p.Prefix)
	return all || p == All() || slices.Contains(some, p.DB) || (p.Prefix && !p.OneDB && len(some) > 0)
}

// Permit returns the keys that a user's order is about, or why it is refused. To a user who may read
// them in only one database, a pattern without a database means that one.
func (p Pattern) Permit(user Reader) (Pattern, error) {
	some, _ := user.ReadableIn(p.Key, p.Prefix)

	switch {
	case p.ReadableBy(user):
		return p, nil
	case p.OneDB || len(some) == 0:
		return p, p.Denied()
	case len(some) > 1:
		return p, fmt.Errorf("%w in every database; name one, as in %.200s", p.Denied(), p.In(Only(some[0])))
	}
	return p.In(Only(some[0])), nil
}

// Denied returns the error for a user who may not read the keys.
func (p Pattern) Denied() error {
	return fmt.Errorf("this user has no permissions to access the keys %.200s", p)
}
