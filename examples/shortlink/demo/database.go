package main

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/examples/shortlink"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// queryDelay makes a local file answer like a busy database across a network.
const queryDelay = 20 * time.Millisecond

// seed creates the links 0 to 9999.
const seed = `
WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 9999)
INSERT INTO links SELECT i, 'https://example.com/articles/' || i FROM n`

// database counts and delays the service's reads, and can make them fail.
type database struct {
	*shortlink.SQLite
	meter *meter
	down  atomic.Bool
}

// queriesKey is the context key of a counter for the queries that a request causes.
type queriesKey struct{}

func openDatabase(ctx context.Context, path string, m *meter) (*database, error) {
	db, err := shortlink.OpenSQLite(ctx, path)
	if err != nil {
		return nil, err
	}
	if _, err := db.ExecContext(ctx, seed); err != nil {
		db.Close()
		return nil, err
	}
	return &database{SQLite: db, meter: m}, nil
}

func (db *database) Link(ctx context.Context, code string) (string, error) {
	if err := db.beforeRead(ctx); err != nil {
		return "", err
	}
	return db.SQLite.Link(ctx, code)
}

func (db *database) File(ctx context.Context, name string) ([]byte, error) {
	if err := db.beforeRead(ctx); err != nil {
		return nil, err
	}
	return db.SQLite.File(ctx, name)
}

func (db *database) beforeRead(ctx context.Context) error {
	db.meter.queries.Add(1)
	if queries, ok := ctx.Value(queriesKey{}).(*atomic.Int64); ok {
		queries.Add(1)
	}
	if db.down.Load() {
		return errors.New("the database is down")
	}
	return proc.Pause(ctx, queryDelay)
}
