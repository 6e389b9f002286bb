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

// SeesArguments reports whether SLOWLOG, COMMANDLOG and MONITOR may show the user the arguments of a
// command that somebody has sent in a database. args is nil if they are not all known, and cmd if it
// is not in the table.
//
// Only a limit on databases hides anything. Key patterns do not, as in Redis: monitoring tools sign
// in as users without any keys.
func (r *Rules) SeesArguments(db dbkey.DB, cmd *command.Command, args [][]byte) bool {
	if r.Unrestricted || r.root.databases == "" {
		return true
	}

	// An operator's command can name keys of any database.
	if cmd == nil || cmd.Flags.Has(command.Admin) {
		return false
	}

	if len(args) >= max(cmd.Arity, -cmd.Arity) {
		if other, _, ok := cmd.Destination(args); ok && !r.hasDatabase(other) {
			return false
		}
	}
	return r.hasDatabase(db)
}

// hasDatabase reports whether the user's own rules or one of its selectors list a database.
func (r *Rules) hasDatabase(db dbkey.DB) bool {
	lists := func(s selector) bool { return slices.Contains(s.allowedDBs, db) }
	return lists(r.root) || slices.ContainsFunc(r.more, lists)
}
