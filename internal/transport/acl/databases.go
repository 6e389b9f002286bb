package acl

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// setDatabases applies Valkey's "alldbs", "resetdbs" or "db=0,1", in lower case.
func (s *selector) setDatabases(word string) error {
	var allowed []dbkey.DB
	if list, ok := strings.CutPrefix(word, "db="); ok {
		for text := range strings.SplitSeq(list, ",") {
			db, err := strconv.ParseUint(text, 10, 31)
			if err != nil {
				return errSyntax
			}
			if db < dbkey.MaxDatabases {
				allowed = append(allowed, dbkey.DB(db))
			}
		}
	}
	s.databases, s.allowedDBs = word, allowed
	if word == "alldbs" {
		s.databases = ""
	}
	return nil
}

func (s *selector) database(db dbkey.DB) bool {
	return s.databases == "" || slices.Contains(s.allowedDBs, db)
}

// AllDatabases is the Denial.Arg of a command that needs every database.
const AllDatabases = -1

// checkDatabases judges the databases that a command reaches from the selected one.
func (s *selector) checkDatabases(selected dbkey.DB, cmd *command.Command, args [][]byte) Denial {
	switch cmd.ID {
	case command.Select, command.SwapDB:
		for _, arg := range args[1:] {
			if db, ok := command.Database(arg, dbkey.MaxDatabases); ok && !s.database(db) {
				return Denial{DeniedDatabase, int(db)}
			}
		}
		return Denial{}
	case command.FlushAll:
		return Denial{DeniedDatabase, AllDatabases}
	case command.RingWhy: // RING WHY key DB index is about that database alone
		if db, ok := command.Database(args[len(args)-1], dbkey.MaxDatabases); ok && len(args) == 5 {
			selected = db
		}
	}
	if db, _, ok := cmd.Destination(args); ok && !s.database(db) {
		return Denial{DeniedDatabase, int(db)}
	}
	if usesData(cmd) && !s.database(selected) {
		return Denial{DeniedDatabase, int(selected)}
	}
	return Denial{}
}

// usesData reports whether a command needs the right to a database.
func usesData(cmd *command.Command) bool {
	return slices.ContainsFunc(cmd.Categories, func(c string) bool {
		return c == "@keyspace" || c == "@read" || c == "@write" || c == "@scripting"
	}) || cmd.TakesKeys() || cmd.ID == command.ClusterGetKeysInSlot || cmd.ID == command.ClusterCountKeysInSlot
}
