package acl

import (
	"slices"

	"github.com/ringcache/ringcache/internal/lib/glob"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// ReadableIn implements keypattern.Reader. A prefix must lie within a single one of the user's patterns.
func (r *Rules) ReadableIn(key string, prefix bool) (some []dbkey.DB, all bool) {
	if r.Unrestricted || (r.root.allKeys && r.root.databases == "") {
		return nil, true
	}

	allows := func(p keyPattern) bool {
		// A glob matches no empty text, so the star by itself needs its own test.
		fits := string(p.Text()) == "*" || p.Match([]byte(key))
		return fits && p.may&reads != 0 && (!prefix || glob.EndsInStar(p.Text()))
	}
	for _, s := range append([]selector{r.root}, r.more...) {
		if !s.allKeys && !slices.ContainsFunc(s.keys, allows) {
			continue
		}
		if s.databases == "" {
			return nil, true
		}
		some = append(some, s.allowedDBs...)
	}

	slices.Sort(some)
	return slices.Compact(some), false
}

// SeesArguments reports whether the user may be shown the arguments of a command that somebody has
// sent in a database. args is nil if they are not all known, and cmd if it is not in the table.
func (r *Rules) SeesArguments(db dbkey.DB, cmd *command.Command, args [][]byte) bool {
	wholly, all := r.ReadableIn("", true)
	switch {
	case all:
		return true
	case cmd == nil || cmd.Flags.Has(command.Admin): // operators name keys of any database
		return false
	case len(args) < max(cmd.Arity, -cmd.Arity):
		return slices.Contains(wholly, db)
	}

	if other, key, ok := cmd.Destination(args); ok && !r.Reads(dbkey.Name(other, key)) {
		return false
	}

	// Scripts, and commands without keys such as KEYS and DELPREFIX, can name any key of their database.
	keys := cmd.AppendKeys(nil, args)
	if len(keys) == 0 || cmd.ID == command.None || cmd.ID.Is(command.Script) {
		return slices.Contains(wholly, db)
	}
	return !slices.ContainsFunc(keys, func(i int) bool { return !r.Reads(dbkey.Name(db, args[i])) })
}
