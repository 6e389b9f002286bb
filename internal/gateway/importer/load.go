package importer

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// EmptyNode is a node of this process that has no keys, and has served nobody yet. No client can have changed a key
// there, so it needs no window.
type EmptyNode interface {
	// Limits has those of a window.
	Limits() controlapi.Window
	// Do executes a command on keys.
	Do(ctx context.Context, db dbkey.DB, args ...[]byte) (resp.Value, error)
	// Evicted counts the keys that it has removed to make room.
	Evicted() int64
}

var errNoRoom = errors.New("its keys do not fit into the node's memory; raise maxmemory")

// Load stores all entries of a source that have not expired, and counts them. Unlike Copy it skips nothing: it fails
// at the first entry that the node cannot keep, and the caller must then discard the others.
func Load(ctx context.Context, from Source, to EmptyNode) (stored int64, err error) {
	w := Window{Window: to.Limits()}

	err = from.Read(ctx, w.MaxValue, func(e Entry) error {
		reason := w.Unfit(&e)
		switch {
		case reason == Gone, hasExpired(&e):
			return nil
		case reason != "":
			return w.refusal(&e, reason)
		}

		stored++
		if (stored%batchKeys == 0) && (to.Evicted() > 0) {
			return errNoRoom
		}

		return w.store(ctx, &e, to)
	})

	if (err == nil) && (to.Evicted() > 0) {
		err = errNoRoom
	}

	return stored, err
}

// hasExpired also holds for an entry that Unfit would blame for its type or size.
func hasExpired(e *Entry) bool { return (e.Deadline != 0) && (e.Deadline <= time.Now().UnixMilli()) }

func (w *Window) store(ctx context.Context, e *Entry, to EmptyNode) error {
	db, key := dbkey.Split(e.Key)
	deadline := strconv.AppendInt(nil, min(e.Deadline, maxTTL), 10)

	args := [][]byte{[]byte("SET"), key, e.Value}
	switch {
	case e.Type != "":
		args = [][]byte{[]byte("RESTORE"), key, deadline, e.Value, []byte("ABSTTL")}
	case e.Deadline != 0:
		args = append(args, []byte("PXAT"), deadline)
	}

	reply, err := to.Do(ctx, db, args...)
	switch {
	case err != nil:
		return err
	case code(reply) == "OOM":
		return errNoRoom
	case code(reply) == replycode.TooLarge:
		return w.refusal(e, TooLarge)
	case reply.Err() != nil:
		return fmt.Errorf("the node refuses the key %s: %w", logged(e), reply.Err())
	}

	return nil
}

// refusal says why an entry cannot be loaded, and what would help.
func (w *Window) refusal(e *Entry, reason string) error {
	switch reason {
	case TooLarge:
		return fmt.Errorf("the key %s is too large: max-value is %d bytes, max-collection %d, and a key's name has at most %d; raise the limit, or delete the key in Redis",
			logged(e), w.MaxValue, w.MaxCollection, w.MaxKey)
	case OtherDB:
		return fmt.Errorf("the key %s is in a database beyond the node's %d; raise databases", logged(e), w.Databases)
	case Functions:
		return fmt.Errorf("it has the function library %.64q, and there are no functions here; remove it in Redis with FUNCTION DELETE", e.Key)
	}

	return fmt.Errorf("the key %s cannot be stored here (%s); delete it in Redis", logged(e), reason)
}

func logged(e *Entry) string { return strconv.Quote(keypattern.Redact(string(dbkey.Key(e.Key)))) }
