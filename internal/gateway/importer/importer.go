// Package importer owns copying an old cache into a cluster, and comparing the two. It reads
// live servers (Redis and its relatives by SCAN, memcached by its metadump); package dumpfile adds
// files. Entries enter a serving cluster by RING OFFER only, so a copy never overwrites or revives a key.
//
// It never changes a value in the old cache and does not know how that spreads keys over its servers. Each
// value of this package belongs to one goroutine at a time.
package importer

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/rdb"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Entry is a key of the old cache.
type Entry struct {
	Key, Value []byte // Key is a name of package dbkey
	Deadline   int64  // Unix ms, never later than the true one; 0 for none
	Skip       string // why it cannot be copied: its type, or one of the reasons below
	Count      int64  // if not 0, it stands for so many skipped keys whose names are not known
	Size       int64  // of a value that was too large to be read: its length, or the memory of a collection

	// Type is "" for a string. Otherwise Value is the payload of DUMP; see SetPayload.
	Type   rdb.Type
	extent extent
}

// Reasons to skip an entry.
const (
	Gone      = "expired or deleted"
	TooLarge  = "too large"
	NotString = "not a string"
	OtherDB   = "other database"
	Functions = "function library" // no key; the entry has the library's name

	// Only for collections.
	NoMemory   = "no memory for it"
	NoDump     = "DUMP is refused"
	Unreadable = "unreadable"
)

// Source is a server or a file.
type Source interface {
	// String is its address or path.
	String() string
	// Read calls yield for every key until that fails. The entry's bytes belong to yield. Values
	// above maxValue bytes, and collections above MaxPayload, need not be read.
	Read(ctx context.Context, maxValue int, yield func(Entry) error) error
	Close() error
}

// Snapshot is a Source that shows the past.
type Snapshot interface {
	// Taken returns when the snapshot began, or the zero time if it does not tell.
	Taken() time.Time
	// Check reads it to its end, so that nothing is copied from a damaged one.
	Check(ctx context.Context) error
}

// ReadCommands returns the commands that read a key with its TTL. They need no transaction, which
// Twemproxy and Codis lack.
func ReadCommands(key []byte) [3][][]byte {
	pttl := [][]byte{[]byte("PTTL"), key}
	return [3][][]byte{pttl, {[]byte("GET"), key}, pttl}
}

// ParseEntry makes an entry of the replies to ReadCommands, which were sent after began. The key
// may have changed between the commands, so the shorter TTL counts.
func ParseEntry(key []byte, began time.Time, replies []resp.Value) (Entry, error) {
	before, value, after := replies[0], replies[1], replies[2]
	if code(value) == "WRONGTYPE" {
		return Entry{Key: key, Skip: NotString}, nil
	}
	if err := cmp.Or(before.Err(), value.Err(), after.Err()); err != nil {
		return Entry{Key: key}, err
	}
	e := Entry{Key: key, Value: value.Str}
	for _, ttl := range []resp.Value{before, after} {
		switch {
		case ttl.Kind != resp.Integer:
			return e, fmt.Errorf("%w: the reply to PTTL is a %s", errs.ErrProtocol, ttl.Kind)
		case value.IsNull() || ttl.Int == 0 || ttl.Int < -1:
			return Entry{Key: key, Skip: Gone}, nil
		case ttl.Int > 0:
			deadline := began.UnixMilli() + min(ttl.Int, maxTTL)
			e.Deadline = min(deadline, cmp.Or(e.Deadline, deadline))
		}
	}
	return e, nil
}

// maxTTL, in ms, keeps sums of times from overflowing.
const maxTTL = 1 << 62

// Window is the cluster's window as seen from this machine. Only what was read after it was
// known may be offered with it.
type Window struct {
	controlapi.Window
	ahead int64 // ms by which the cluster's clock is known to be ahead of ours; negative if behind
}

// ParseWindow reads the reply to a RING WINDOW STATUS that was sent after began.
func ParseWindow(began time.Time, reply resp.Value) (w Window, err error) {
	err = controlapi.Read(reply, &w.Window)
	if now := time.Now().UnixMilli(); w.NowMS < began.UnixMilli() || w.NowMS > now {
		w.ahead = w.NowMS - now
	}
	return w, err
}

// Unfit returns why an entry cannot be offered, or "".
func (w *Window) Unfit(e *Entry) string {
	switch db, key := dbkey.Split(e.Key); {
	case db != 0 && int(db) >= w.Databases:
		return OtherDB
	case e.Skip != "":
		return e.Skip
	case len(key) > w.MaxKey || e.Type == "" && len(e.Value) > w.MaxValue:
		return TooLarge
	case e.Deadline != 0 && e.Deadline <= time.Now().UnixMilli():
		return Gone
	case e.Type != "":
		return w.unfitCollection(e)
	}
	return ""
}

// Offer returns the command that offers an entry.
func (w *Window) Offer(e *Entry) [][]byte {
	number := func(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
	args := [][]byte{[]byte("RING"), []byte("OFFER"), number(w.ID), e.Key, []byte("0"), e.Value}
	if deadline := min(e.Deadline, maxTTL); deadline != 0 {
		args[4] = number(max(deadline-time.Now().UnixMilli(), 1))
		args = append(args, []byte("PXAT"), number(max(deadline+w.ahead, 1)))
	}
	if e.Type != "" {
		args = append(args, []byte("DUMP"))
	}
	return args
}

// WindowClosed reports whether the reply to an offer says that its window is not open.
func WindowClosed(reply resp.Value) bool { return code(reply) == replycode.Window }

// code returns the first word of an error reply, and "" for other replies.
func code(v resp.Value) string {
	if v.Kind != resp.Error {
		return ""
	}
	return resp.ReplyError(v.Str).Code()
}
