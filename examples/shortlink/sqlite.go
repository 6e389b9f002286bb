package shortlink

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/ringcache/ringcache/client"
	_ "modernc.org/sqlite" // registers the driver
)

const schema = `
PRAGMA journal_mode = WAL;
CREATE TABLE IF NOT EXISTS links (code TEXT PRIMARY KEY, target TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS files (name TEXT PRIMARY KEY, data BLOB);`

// SQLite is a Store in one file.
type SQLite struct{ *sql.DB }

// OpenSQLite opens or creates the database at path.
func OpenSQLite(ctx context.Context, path string) (*SQLite, error) {
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(10000)") // writers wait for each other
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(8)
	db.SetMaxIdleConns(8)
	if _, err := db.ExecContext(ctx, schema); err != nil {
		db.Close()
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return &SQLite{db}, nil
}

// Link reads the target of a link.
func (db *SQLite) Link(ctx context.Context, code string) (string, error) {
	return scan[string](db.QueryRowContext(ctx, `SELECT target FROM links WHERE code = ?`, code))
}

// AddLink inserts a link. It fails if the code is taken.
func (db *SQLite) AddLink(ctx context.Context, code, target string) error {
	_, err := db.ExecContext(ctx, `INSERT INTO links VALUES (?, ?)`, code, target)
	return err
}

// File reads a file.
func (db *SQLite) File(ctx context.Context, name string) ([]byte, error) {
	return scan[[]byte](db.QueryRowContext(ctx, `SELECT data FROM files WHERE name = ?`, name))
}

// PutFile inserts or replaces a file.
func (db *SQLite) PutFile(ctx context.Context, name string, data []byte) error {
	_, err := db.ExecContext(ctx, `REPLACE INTO files VALUES (?, ?)`, name, data)
	return err
}

// scan reports a missing row as client.ErrNotFound, the only error that the SDK caches.
func scan[T any](row *sql.Row) (value T, err error) {
	if err = row.Scan(&value); errors.Is(err, sql.ErrNoRows) {
		err = client.ErrNotFound
	}
	return value, err
}
