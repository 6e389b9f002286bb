package dispatch

import (
	"strconv"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// This file is the setting await-members. While all nodes start, a key may be in the file of one that is not back.
// An application would take the miss for a logout, and its renewal would be logged as a change, which removes the saved
// key when that file arrives. So such a command is refused before it runs, and leaves no trace.
//
// Only keys of a class are concerned: the others can be loaded again, and an error would cost more than the miss.
// The barrier says for how long (handoff/awaiting.go). At all other times a request pays one atomic load.

// mayRefuseMiss tells whether a read of a key has to take the lock, under which refusesMiss decides.
func (d *Dispatcher) mayRefuseMiss(db dbkey.DB, key []byte) bool {
	return d.guards.StartOfAll.Load() != nil && d.eng.InKeyClass(db, key)
}

// refusesMiss answers a request with an error if it is a read or a renewal of a key that may still arrive.
func (d *Dispatcher) refusesMiss(r *request, tx *engine.Txn) bool {
	return d.guards.StartOfAll.Load() != nil && d.refuseInStart(r, tx, nil)
}

// refusesMissIn is refusesMiss for a transaction, which is refused as a whole.
func (d *Dispatcher) refusesMissIn(t Transaction, tx *engine.Txn, w *resp.Writer) bool {
	if tx == nil || d.guards.StartOfAll.Load() == nil {
		return false
	}

	// A new session is written and then given its TTL, which must not count as a miss.
	written := map[string]bool{}
	var room [32]int

	for i := range t.Len() {
		cmd, args := t.Command(i)
		if d.refuseInStart(&request{db: t.DB(i), cmd: cmd, args: args, w: w}, tx, written) {
			return true
		}
		if !cmd.MayWrite() || exec.ReadsOrRenews(d.eng, cmd, args) {
			continue
		}

		for _, k := range cmd.AppendKeys(room[:0], args) {
			written[string(dbkey.Name(t.DB(i), args[k]))] = true
		}
	}

	return false
}

// refuseInStart writes the refusal of a command, if it is due. written has the names of keys that will
// have been changed before the command runs.
func (d *Dispatcher) refuseInStart(r *request, tx *engine.Txn, written map[string]bool) bool {
	start := d.guards.StartOfAll.Load()
	if start == nil {
		return false
	}

	left := start.Until - d.eng.Now()
	if left <= 0 || !exec.ReadsOrRenews(d.eng, r.cmd, r.args) {
		return false
	}

	tx.Select(r.db)
	var room [32]int

	for _, k := range r.cmd.AppendKeys(room[:0], r.args) {
		key := r.args[k]
		if !d.eng.InKeyClass(r.db, key) || !mayArrive(tx, key, start) || written[string(dbkey.Name(r.db, key))] {
			continue
		}

		r.w.Error(replycode.Starting + " the nodes are starting, and the key may be in the file of one of them; nothing was executed, " +
			"try again; await-members ends this within " + strconv.FormatInt((left+999)/1000, 10) + "s")

		return true
	}

	return false
}

// mayArrive tells whether a key is missing only for now.
func mayArrive(tx *engine.Txn, key []byte, start *handoff.Start) bool {
	if start.Awaiting {
		return tx.MissesUnchanged(key, start.Since)
	}

	return tx.Untouched(key) // all files are back, but its import has been slow
}
