package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Keys are names of package dbkey here and in package cutover, also within the commands that are
// built of them. So nothing needs to know of databases until a command is about to be sent.

// AllDatabases makes a source give each key in the database that it is in.
const AllDatabases = -1

// Address returns a command on one key's name as it is sent, and the database to send it in.
func Address(args [][]byte) (spec *command.Command, db dbkey.DB, sent [][]byte) {
	spec = command.Lookup(args[0])
	if spec.Subs != nil {
		spec = spec.Sub(args[1])
	}
	var room [1]int
	if at := spec.AppendKeys(room[:0], args); len(at) > 0 && !dbkey.Plain(args[at[0]]) {
		args = slices.Clone(args)
		db, args[at[0]] = dbkey.Split(args[at[0]])
	}
	return spec, db, args
}

// Shown returns a name for people: its key, with the database unless that is 0.
func Shown(name []byte) []byte {
	if db, key := dbkey.Split(name); db == 0 {
		return key
	}
	return []byte(keypattern.Quote(string(name)))
}

// KeysByDatabase adds up the keys in the text of one or more replies to INFO keyspace.
func KeysByDatabase(info string) map[int]int64 {
	counts := map[int]int64{}
	for line := range strings.Lines(info) {
		var db int
		var keys int64
		if _, err := fmt.Sscanf(line, "db%d:keys=%d", &db, &keys); err == nil && db >= 0 && keys > 0 {
			counts[db] += keys
		}
	}
	return counts
}

// routers are the ways to the other databases of a server.
type routers struct {
	open func(db dbkey.DB) (*respclient.Router, error)
	byDB map[dbkey.DB]*respclient.Router
}

// in returns the server as it is in a database. 0 stands for the one of its options.
func (s server) in(ctx context.Context, db dbkey.DB) (server, error) {
	if db == 0 {
		return s, nil
	}
	if r := s.others.byDB[db]; r != nil {
		return server{Router: r}, nil
	}
	r, err := s.others.open(db)
	if err != nil {
		return server{}, err
	}
	s.others.byDB[db] = r
	return server{Router: r}, r.Refresh(ctx)
}

// Close closes the connections of all databases.
func (s server) Close() error {
	err := s.Router.Close()
	for _, r := range s.others.byDB {
		err = errors.Join(err, r.Close())
	}
	return err
}
