package dumpfile

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// An offer cannot be taken back, so only the final value of a key may leave an AOF. A first pass
// notes which commands matter for each key. The second runs those with the node's own handlers on
// a scratch engine, and yields each key after its last command. A value stays in memory only
// between its last overwrite and its last change.

const (
	maxIndexed = 50_000_000 // keys that commands name; each takes about 50 bytes
	maxScratch = 1 << 30    // bytes; values that do not fit are skipped

	maxLibraries = 1024 // that are named

	notReplayed = "not replayable"
)

type keyID = xxh3.Uint128

// span holds the numbers of the first and last command that matter for a key. The snapshot is 0.
type span struct {
	first, last uint32
	shared      bool // another key depends on its value, so later overwrites do not move first
}

// index knows keys by their names (package dbkey), as the scratch engine does.
type index struct {
	databases [dbkey.MaxDatabases]struct {
		keys    map[keyID]span
		flushed uint32 // the number of the last flush
	}
	indexed  int
	commands uint32
}

func idOf(name []byte) keyID { return xxh3.Hash128(name) }

// lookUp returns the span of a key, and the number of the last flush of its database.
func (x *index) lookUp(name []byte) (s span, changed bool, flushed uint32) {
	db, _ := dbkey.Split(name)
	s, changed = x.databases[db].keys[idOf(name)]
	return s, changed, x.databases[db].flushed
}

func (x *index) add(c *change) error {
	for db := 0; c.flush && db < len(x.databases); db++ {
		if db == c.db || c.db == importer.AllDatabases {
			d := &x.databases[db]
			x.indexed -= len(d.keys)
			d.keys, d.flushed = nil, c.number
		}
	}
	for _, name := range c.keys {
		s, known, _ := x.lookUp(name)
		s.last = c.number
		if c.blind && !s.shared {
			s.first = c.number
		}
		s.shared = s.shared || !c.blind && len(c.keys) > 1
		db, _ := dbkey.Split(name)
		d := &x.databases[db]
		if d.keys == nil {
			d.keys = map[keyID]span{}
		}
		d.keys[idOf(name)] = s
		if !known {
			x.indexed++
		}
	}
	if x.indexed > maxIndexed {
		return fmt.Errorf("the commands of the AOF name more than %d keys; %s", maxIndexed, rewriteHint)
	}
	return nil
}

type replay struct {
	*index
	yield   func(importer.Entry) error
	scratch *engine.Engine
	opaque  map[keyID]string // keys whose values are not known, and why
	reply   resp.Writer

	libraries map[string]bool // that have been reported
}

func newReplay(x *index, maxValue int, yield func(importer.Entry) error) (*replay, error) {
	// The clock stands still: a key that expired while the server ran has a DEL in the file.
	scratch, err := engine.New(engine.Options{MaxBytes: maxScratch, MaxValue: maxValue, Shards: 1, Policy: "noeviction",
		NoBackground: true, Now: func() int64 { return 1 }})
	if err != nil {
		return nil, err
	}
	scratch.SetServing(0, true)
	return &replay{index: x, yield: yield, scratch: scratch, opaque: map[keyID]string{}, libraries: map[string]bool{}}, nil
}

func (r *replay) close() { _ = r.scratch.Close() }

// load takes an entry of the snapshot.
func (r *replay) load(e importer.Entry) error {
	id := idOf(e.Key)
	switch s, changed, flushed := r.lookUp(e.Key); {
	case e.Skip == importer.Functions:
		return r.skipLibrary(e)
	case flushed != 0:
	case !changed || e.Skip == importer.OtherDB:
		return r.yield(e)
	case s.first > 0:
	case e.Skip != "":
		r.opaque[id] = e.Skip
	case e.Type != "":
		return r.restore(id, e)
	case r.scratch.Set(0, e.Key, e.Value, e.Deadline) != nil:
		r.opaque[id] = notReplayed
	}
	return nil
}

// restore puts a collection of the snapshot into the scratch engine.
func (r *replay) restore(id keyID, e importer.Entry) error {
	tx, err := r.scratch.Lock(0)
	if err != nil {
		return err
	}
	defer tx.Unlock()
	args := [][]byte{[]byte("RESTORE"), e.Key, strconv.AppendInt(nil, e.Deadline, 10), e.Value, []byte("ABSTTL")}
	if skip := r.call(tx, command.ByID(command.Restore), args); skip != "" {
		r.opaque[id] = skip
	}
	return nil
}

// call runs a command, whose reply is then in r.reply. If it fails, it returns the reason to skip its keys.
func (r *replay) call(tx *engine.Txn, cmd *command.Command, args [][]byte) (skip string) {
	r.reply.Buf = r.reply.Buf[:0]
	exec.Run(&exec.Call{Cmd: cmd, Args: args, Tx: tx, W: &r.reply, Eng: r.scratch})
	switch {
	case bytes.HasPrefix(r.reply.Buf, []byte("-"+replycode.TooLarge)):
		return importer.TooLarge
	case r.reply.Buf[0] == '-':
		return notReplayed
	}
	return ""
}

// skipLibrary reports a library once, however often it was replaced.
func (r *replay) skipLibrary(e importer.Entry) error {
	if r.libraries[string(e.Key)] || len(r.libraries) == maxLibraries {
		return nil
	}
	r.libraries[string(e.Key)] = true
	return r.yield(e)
}

func (r *replay) apply(c *change) error {
	if c.library != nil {
		return r.skipLibrary(library(c.library))
	}
	matters := func(name []byte) bool {
		s, _, flushed := r.lookUp(name)
		return s.first <= c.number && flushed < c.number
	}
	if !slices.ContainsFunc(c.keys, matters) {
		return nil
	}
	c = r.withoutFlushed(c)
	tx, err := r.scratch.Lock(0)
	if err != nil {
		return err
	}
	defer tx.Unlock()
	r.settle(tx, c, r.run(tx, c))
	for i := 0; err == nil && i < len(c.keys); i++ {
		err = r.release(tx, c.keys[i], c.number)
	}
	return err
}

// withoutFlushed returns what is left of a MOVE or COPY one of whose two databases is flushed later.
// The commands before a flush are not replayed.
func (r *replay) withoutFlushed(c *change) *change {
	flushed := func(name []byte) bool {
		_, _, at := r.lookUp(name)
		return at >= c.number
	}
	var rest change
	switch {
	case len(c.keys) != 2 || c.cmd == nil:
		return c
	case flushed(c.keys[0]):
		rest = change{keys: c.keys[1:], skip: notReplayed}
	case !flushed(c.keys[1]):
		return c
	case c.cmd.ID == command.Rename:
		rest = changeOf("del", [][]byte{[]byte("del"), c.keys[0]})
	default: // it leaves its source as it is
		rest = change{keys: c.keys[:1], cmd: command.ByID(command.Touch), args: [][]byte{[]byte("touch"), c.keys[0]}}
	}
	rest.number = c.number
	return &rest
}

// run executes a change, or returns why its result is not known. An AOF has only the commands that
// have changed something.
func (r *replay) run(tx *engine.Txn, c *change) (skip string) {
	if c.cmd == nil {
		return c.skip
	}
	for i, key := range c.keys {
		id := idOf(key)
		switch reads, _ := c.uses(i); {
		case !reads || r.opaque[id] == "":
		case !isCollection(r.opaque[id]):
			return r.opaque[id]
		case c.needsString():
			delete(r.opaque, id) // so it had lost its last element, and was gone
		case c.cmd.ID == command.Set || c.cmd.ID == command.MSetEx:
			return notReplayed // it may have kept the collection's TTL
		default:
			return r.opaque[id]
		}
	}
	skip = r.call(tx, c.cmd, c.args)
	if (c.cmd.ID == command.Copy || c.cmd.ID == command.RenameNX) && string(r.reply.Buf) == ":0\r\n" {
		return notReplayed // the server had a source that we have not seen being made
	}
	return skip
}

// isCollection reports whether a reason to skip a key says that it was no string.
func isCollection(skip string) bool {
	return slices.Contains([]string{importer.NotString, "stream", "array"}, skip)
}

// settle notes whether the keys that a change has written have known values now.
func (r *replay) settle(tx *engine.Txn, c *change, skip string) {
	renames := c.cmd != nil && (c.cmd.ID == command.Rename || c.cmd.ID == command.RenameNX)
	for i, key := range c.keys {
		if c.cmd != nil {
			if _, writes := c.uses(i); !writes {
				continue
			}
		}
		id := idOf(key)
		delete(r.opaque, id)
		if skip == "" {
			continue
		}
		tx.Delete(key)
		if !renames || i > 0 {
			r.opaque[id] = skip
		}
	}
}

// release yields a key after its last command, and forgets one that will be overwritten.
func (r *replay) release(tx *engine.Txn, key []byte, number uint32) error {
	id := idOf(key)
	s, _, _ := r.lookUp(key)
	if s.first <= number && number < s.last {
		return nil
	}
	item, found := tx.Peek(key)
	e := importer.Entry{Key: bytes.Clone(key), Value: bytes.Clone(item.Value), Deadline: item.Deadline, Skip: r.opaque[id]}
	if item.PagedString() && item.Size > r.scratch.MaxValue() { // no node is offered such a string
		e.Value = nil
		e.Skip = importer.TooLarge
	}
	if number == s.last && item.Type != engine.TypeString {
		e.Skip = r.call(tx, command.ByID(command.Dump), [][]byte{[]byte("DUMP"), key})
		if e.Skip == "" {
			payload, _, _ := new(resp.ReplyParser).Next(r.reply.Buf, nil)
			e.SetPayload(bytes.Clone(payload.Str))
		}
	}
	tx.Delete(key)
	delete(r.opaque, id)
	if number == s.last && (found || e.Skip != "") {
		return r.yield(e)
	}
	return nil
}
