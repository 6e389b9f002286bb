package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// typedKey reads a key or prefix of a command with the flag --db, whose value is db. Either may name the database.
func typedKey(cmd *cobra.Command, word string, db int) (keypattern.Pattern, error) {
	p, err := keypattern.Typed(word)

	switch {
	case err != nil:
		return p, err
	case db < 0 || db >= dbkey.MaxDatabases:
		return p, fmt.Errorf("--db is %d, must be 0 to %d", db, dbkey.MaxDatabases-1)
	case !p.OneDB:
		return p.In(keypattern.Only(dbkey.DB(db))), nil
	case cmd.Flags().Changed("db") && int(p.DB) != db:
		return p, fmt.Errorf("%.64s is in database %d, but --db is %d; leave one out", p, p.DB, db)
	}
	return p, nil
}
