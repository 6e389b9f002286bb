package importer

import (
	"context"
	"errors"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/rdb"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// A hash, set, sorted set or list travels in one piece, as the payload of DUMP. So it is of one
// moment, and arrives whole or not at all.

const (
	// MaxPayload bounds a serialised collection in bytes. It is below the largest command that a node takes.
	MaxPayload = 60 << 20
	// MaxUsage is the MEMORY USAGE above which a collection is not even asked for, since DUMP blocks its
	// server. Redis takes up to eight times the payload for small members.
	MaxUsage = 8 * MaxPayload
	// maxUnpacked bounds what the compressed strings of a payload may expand to.
	maxUnpacked = resp.MaxProtoBulk
)

// extent is what decides whether a cluster can take a collection.
type extent struct {
	bytes, largest int   // of all its strings, and of one
	ends           int64 // when its last field expires, in Unix ms; 0 if some element stays
}

// SetPayload gives an entry the value in a payload of DUMP, or the reason to skip it.
func (e *Entry) SetPayload(payload []byte) {
	if len(payload) > MaxPayload {
		e.Skip = TooLarge
		return
	}
	var x extent
	lasting := false
	p, err := rdb.Open(payload)
	if err == nil {
		err = p.Each(maxUnpacked, func(el *rdb.Element) bool {
			x.bytes += len(el.Member) + len(el.Value)
			x.largest, x.ends = max(x.largest, len(el.Member), len(el.Value)), max(x.ends, el.Deadline)
			lasting = lasting || el.Deadline == 0
			if p.Type() == rdb.String {
				payload = append([]byte{}, el.Member...)
			}
			return true
		})
	}
	if lasting {
		x.ends = 0
	}
	switch {
	case errors.Is(err, rdb.ErrTooLarge):
		e.Skip = TooLarge
	case errors.Is(err, rdb.ErrType):
		e.Skip = NotString
	case err != nil:
		e.Skip = Unreadable
	case p.Type() == rdb.String:
		e.Type, e.Value = "", payload
	default:
		e.Type, e.Value, e.extent = p.Type(), payload, x
	}
}

// unfitCollection is Unfit for the value of a collection.
func (w *Window) unfitCollection(e *Entry) string {
	switch x := e.extent; {
	case w.MaxCollection == 0:
		return string(e.Type)
	case x.largest > w.MaxValue || x.bytes > w.MaxCollection:
		return TooLarge
	case x.ends != 0 && x.ends <= time.Now().UnixMilli():
		return Gone
	}
	return ""
}

// Declined returns the reason to skip a collection whose offer got this reply, or "". Only a node
// knows how large it is in its own form.
func Declined(e *Entry, reply resp.Value) string {
	switch {
	case e.Type == "":
	case code(reply) == replycode.TooLarge:
		return TooLarge
	case code(reply) == "OOM":
		return NoMemory
	}
	return ""
}

// SameValue reports whether two entries have the same type and content.
func SameValue(a, b *Entry) bool {
	if a.Type == "" || a.Type != b.Type || string(a.Value) == string(b.Value) {
		return a.Type == b.Type && string(a.Value) == string(b.Value)
	}
	return rdb.Same(a.Value, b.Value, time.Now().UnixMilli()+deadlineSlack, maxUnpacked)
}

// DumpCommands are ReadCommands for a key of any type.
func DumpCommands(key []byte) [3][][]byte {
	cmds := ReadCommands(key)
	cmds[1] = [][]byte{[]byte("DUMP"), key}
	return cmds
}

// ParseDump is ParseEntry for the replies to DumpCommands.
func ParseDump(key []byte, began time.Time, replies []resp.Value) (Entry, error) {
	if c := code(replies[1]); c == "NOPERM" || c == "ERR" && replies[0].Kind == resp.Integer && replies[2].Kind == resp.Integer {
		return Entry{Key: key, Skip: NoDump}, nil
	}
	e, err := ParseEntry(key, began, replies)
	if err == nil && e.Skip == "" {
		payload := e.Value
		e.Value = nil
		e.SetPayload(payload)
	}
	return e, err
}

// readOthers passes on the keys of a page that are no strings: to values if they are collections, and
// otherwise to yield, as skipped.
func (r *Redis) readOthers(ctx context.Context, others []Entry, maxUsage int64, values *batch, yield func(Entry) error) error {
	types, err := r.values.askEach(ctx, "TYPE", others)
	if err != nil {
		return err
	}
	questions := make([]call, len(others))
	for i, e := range others {
		questions[i] = request(e.Key, []byte("MEMORY"), []byte("USAGE"), e.Key)
	}
	usages, err := r.keys.pipeline(ctx, questions)
	for i := 0; err == nil && i < len(others); i++ {
		e, usage := others[i], usages[i].Int
		if usages[i].Kind != resp.Integer {
			usage = batchBytes / 16 // the server does not tell, so a batch has few of them
		}
		switch typ := rdb.Type(types[i].Text()); {
		case types[i].Kind != resp.SimpleString:
			err = yield(Entry{Key: e.Key, Skip: NotString})
		case typ == "none":
			err = yield(Entry{Key: e.Key, Skip: Gone})
		case !typ.Stored():
			err = yield(Entry{Key: e.Key, Skip: string(typ)})
		case usage > maxUsage:
			err = yield(Entry{Key: e.Key, Skip: TooLarge, Type: typ, Size: usage})
		default:
			err = values.add(Entry{Key: e.Key, Type: typ}, int(usage))
		}
	}
	return err
}
