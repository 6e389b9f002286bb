package exec

import (
	"bytes"

	"github.com/ringcache/ringcache/internal/command"
)

// Redis lets a script that has begun to write pass the memory limit. The arena
// cannot grow, so a script that fails for want of memory is rolled back instead.

const errPartly = errNoMemory + " Some writes of the script could not be undone."

// write executes a command of the script that may change its keys.
func (r *Script) write(c *Call) {
	if !r.writes {
		r.writes, r.undo = true, c.Tx.NewUndo()
	}
	mark := len(c.W.Buf)
	// Commands such as DEL must work in a full node, even without a way back.
	if r.undo == nil || r.save(c) || !c.Cmd.Flags.Has(command.DenyOOM) {
		Run(c)
	} else {
		noteNoMemory(c.Tx, c.Cmd, c.Args)
		c.W.Error(errNoMemory)
	}
	r.starved = r.starved || bytes.HasPrefix(c.W.Buf[mark:], []byte("-OOM "))
}

// save reports whether the command can be undone.
func (r *Script) save(c *Call) bool {
	if OverAllKeys(c.Cmd.ID) {
		r.undo.Abandon()
	}
	var room [32]int
	ok := true
	for _, k := range c.Cmd.AppendKeys(room[:0], c.Args) {
		ok = r.undo.Save(c.Args[k]) == nil && ok
	}
	return ok
}

// conclude follows a script whose reply starts at mark.
func (r *Script) conclude(mark int) {
	failed := r.starved && bytes.HasPrefix(r.W.Buf[mark:], []byte("-"))
	if failed && (r.undo == nil || !r.undo.Rollback()) {
		r.W.Buf = r.W.Buf[:mark]
		r.W.Error(errPartly)
	}
	if r.undo != nil {
		r.undo.Close()
	}
}
