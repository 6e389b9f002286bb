package exec

import (
	"bytes"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// Redis never stops a script that has begun to write: it lets it run for ever, and pass the memory
// limit. A node can do neither, so it undoes a script that it has ended or that fails for want of
// memory. A script that raises an error of its own keeps its writes, as in Redis.

const notUndone = " Some writes of the script could not be undone."

// Ended tells that the script was stopped before its end, by a bound or by SCRIPT KILL. Its reply
// is an error, and its writes and messages will be undone.
func (r *Script) Ended() { r.ended = true }

// begin starts the undo log at the first write or message.
func (r *Script) begin() {
	if r.undo == nil {
		r.undo = r.inner.Eng.NewUndo(r.inner.Tx, (*outlet)(r))
		if r.inner.Trial {
			r.undo.KeepSmall()
		}
	}
}

// write executes a command of the script that may change its keys.
func (r *Script) write(c *Call) {
	r.begin()
	mark := len(c.W.Buf)
	switch {
	case r.save(c):
		Run(c)
	case c.Trial:
		r.GiveUp()
	case c.Attempts.willBeUndone():
		c.Attempts.halted = true
		c.W.Error(errKeysElsewhere)
	case !c.Cmd.Flags.Has(command.DenyOOM): // DEL must work in a full node, even without a way back
		Run(c)
	default:
		noteNoMemory(c.Tx, c.Cmd, c.Args)
		c.W.Error(errNoMemory)
	}
	r.starved = r.starved || bytes.HasPrefix(c.W.Buf[mark:], []byte("-OOM "))
}

// editsInPlace has the commands that change a value only through an engine.String, or not at all.
var editsInPlace = [command.NumCommands]bool{
	command.Append:    true,
	command.SetRange:  true,
	command.SetBit:    true,
	command.BitField:  true,
	command.Expire:    true,
	command.PExpire:   true,
	command.ExpireAt:  true,
	command.PExpireAt: true,
	command.Persist:   true,
}

// save reports whether the command can be undone.
func (r *Script) save(c *Call) bool {
	if db, key, ok := c.Cmd.Destination(c.Args); ok {
		return r.saveDestination(db, key) && (c.Cmd.ID == command.Copy || r.undo.Save(key) == nil)
	}
	switch id := c.Cmd.ID; {
	case OverAllKeys(id):
		r.undo.Abandon()
	case editsInPlace[id]:
		return r.undo.SaveForEdit(c.Args[1]) == nil
	case storesResult(c.Cmd):
		return r.undo.Save(c.Args[1]) == nil
	case id == command.BitOp, id == command.Copy: // their other keys are only read
		return r.undo.Save(c.Args[2]) == nil
	}
	var room [32]int
	ok := true
	for _, k := range c.Cmd.AppendKeys(room[:0], c.Args) {
		ok = r.saveKey(c, c.Args[k]) && ok
	}
	return ok
}

// publish answers PUBLISH and SPUBLISH. The message leaves when the script has finished.
func (r *Script) publish(c *Call) {
	r.begin()
	shard := c.Cmd.ID == command.SPublish
	receivers := c.Messages.Receivers(c.Args[1], shard)
	if !c.Attempts.willBeUndone() {
		r.undo.HoldMessage(c.Args[1], c.Args[2], shard, receivers)
	}
	c.W.Int(int64(receivers))
}

// noteReads reports the keys of a command that reads and, as Redis does, all keys that the script
// was given.
func (r *Script) noteReads(c *Call) {
	read := c.Read
	if r.undo != nil {
		read = r.undo.HoldRead
	}
	var room [32]int
	for _, k := range c.Cmd.AppendKeys(room[:0], c.Args) {
		read(c.Args[k])
	}
	for _, key := range r.Keys {
		read(key)
	}
}

// outlet is a Script as an engine.Outlet.
type outlet Script

func (o *outlet) Read(key []byte) { o.inner.Read(key) }

func (o *outlet) Publish(channel, message []byte, shard bool) {
	o.inner.Messages.Publish(channel, message, shard)
}

// takeBack ends a script that is to run again, and sets c.GaveUp. hits and misses are the counts from before it. If it
// could not be undone, it fails with the reason, and takeBack returns false.
func (r *Script) takeBack(c *Call, mark, hits, misses int, reason string) bool {
	c.uncountSince(hits, misses)
	r.inner.Refused = nil
	c.GaveUp = r.undoAll(mark, reason)

	return c.GaveUp
}

// uncountSince takes back the hits and misses that the hold has counted beyond the given ones.
func (c *Call) uncountSince(hits, misses int) {
	if c.Tx != nil {
		nowHits, nowMisses := c.Tx.Counted()
		c.Tx.Uncount(nowHits-hits, nowMisses-misses)
	}
}

// undoAll removes a script's writes and its reply, which starts at mark. If some writes stay, it leaves an error with the
// reason instead, and returns false.
func (r *Script) undoAll(mark int, reason string) bool {
	r.Ended()
	r.W.Buf = r.W.Buf[:mark]
	r.W.Error(reason)

	undone := r.conclude(mark)
	if undone {
		r.W.Buf = r.W.Buf[:mark]
	}

	return undone
}

// conclude commits or undoes a script whose reply starts at mark. It reports false if some writes
// could not be undone.
func (r *Script) conclude(mark int) bool {
	failed := bytes.HasPrefix(r.W.Buf[mark:], []byte("-"))
	switch {
	case r.undo == nil:
	case !failed || !r.ended && !r.starved:
		r.undo.Commit()
	case !r.undo.Rollback():
		text := errNoMemory
		if r.ended {
			text = string(bytes.TrimSpace(r.W.Buf[mark+1:]))
		}
		r.W.Buf = r.W.Buf[:mark]
		r.W.Error(text + notUndone)
		return false
	}
	return true
}
