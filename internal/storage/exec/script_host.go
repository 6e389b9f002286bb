package exec

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// roomStep is by how much an undo log grows between two requests for memory.
	roomStep = 1 << 20
	// longUndo is the size of an undo log from which leaving a key out is worth a look at it.
	longUndo = 64 << 10
)

// ScriptHost is what a node offers to the scripts that run on it.
type ScriptHost struct {
	// Millis and Bytes are the settings script-time and script-memory; 0 stands for auto.
	Millis, Bytes atomic.Int64
	// BaseMillis is the setting lua-time-limit.
	BaseMillis atomic.Int64
	// Room is nil where the memory of scripts is not taken from the entries.
	Room ScriptRoom
}

// ScriptRoom takes memory from the entries for scripts.
type ScriptRoom interface {
	// Enter precedes a script's first call of Take, and Leave follows its last.
	Enter()
	Leave()
	// Take makes room for n more bytes, and reports whether it could. tx is the script's hold, or nil.
	Take(tx *engine.Txn, n int64) bool
}

// Bounds returns the settings script-time and script-memory; 0 stands for auto.
func (r *Script) Bounds() (time.Duration, int64) {
	host := r.inner.Host
	if host == nil {
		return 0, 0
	}
	return time.Duration(host.Millis.Load()) * time.Millisecond, host.Bytes.Load()
}

// BaseTime returns the setting lua-time-limit.
func (r *Script) BaseTime() time.Duration {
	if r.inner.Host == nil {
		return 0
	}
	return time.Duration(min(r.inner.Host.BaseMillis.Load(), time.Minute.Milliseconds())) * time.Millisecond
}

// replyGrowth is how much larger than its collection a reply can be. A packed element takes as little
// as 2 bytes, and 7 in a reply.
const replyGrowth = 4

// LargestReply returns a size that is enough for any one value or collection that the node accepts.
func (r *Script) LargestReply() int {
	const most = 1 << 30

	eng := r.inner.Eng
	if eng == nil {
		return 0
	}
	return int(min(replyGrowth*int64(max(eng.MaxCollection(), eng.MaxValue())), most))
}

// nameReplyLimit corrects the advice of aboveLimit, since output-limit does not apply inside a script.
func nameReplyLimit(w *resp.Writer, mark int) {
	if bytes.HasSuffix(w.Buf, []byte("raise output-limit\r\n")) {
		w.Buf = w.Buf[:mark]
		w.Error(fmt.Sprintf(replycode.TooLarge+" the reply is above %d bytes, the limit in a script; ask for less at once, or raise max-collection", w.Limit))
	}
}

// MakeRoom precedes the allocation of n bytes, and reports whether the node can spare them.
func (r *Script) MakeRoom(n int) bool {
	host := r.inner.Host
	if host == nil || host.Room == nil || r.inner.Trial {
		return true
	}

	if r.room == nil {
		r.room = host.Room
		r.room.Enter()
	}
	return r.room.Take(r.inner.Tx, int64(n))
}

// WantsSpare reports whether the buffer that the last Call has asked for may be far larger than its reply.
func (r *Script) WantsSpare() bool { return r.inner.wantsSpare }

// Repeat executes the command of the last Call again. That has had no effect, and has asked for a
// larger buffer instead (resp.Writer.Reserve).
func (r *Script) Repeat() {
	c := &r.inner
	if c.Cmd.Flags.Has(command.Write) {
		r.write(c)
	} else {
		Run(c)
	}
}

// read executes a command that changes nothing. By itself, GET asks for no buffer.
func (r *Script) read(c *Call) {
	if c.Cmd.ID == command.Get && !c.Trial {
		size := valuesSize(c.Tx, c.Args[1:])
		if size > resp.LargeReply && !c.W.Reserve(len(c.W.Buf), size) {
			return
		}
	}
	Run(c)
}

// saveKey puts a key into the undo log. The log has a bound of its own, so it goes on without room.
func (r *Script) saveKey(c *Call, key []byte) bool {
	if c.Trial {
		return r.undo.Save(key) == nil
	}

	// Most of the keys that a large tag set names have expired long ago.
	deletes := c.Cmd.ID == command.Del || c.Cmd.ID == command.Unlink
	if deletes && r.undo.Size() > longUndo && r.undo.IgnoresDelete(key) {
		return true
	}

	if _, bytes := r.Bounds(); bytes == 0 && r.room == nil { // so far it takes nothing from the entries
		return r.undo.Save(key) == nil
	}

	size, _ := stringSize(c.Tx, key)
	if next := r.undo.Size() + int64(size); next > r.undoRoom+roomStep {
		// A long value is put together before it is copied, and the list of keys is copied when it grows.
		r.MakeRoom(2*size + roomStep + int(r.undo.Size())/2)
		r.undoRoom = next
	}
	return r.undo.Save(key) == nil
}
