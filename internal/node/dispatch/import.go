package dispatch

import (
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// While a slot is being imported, a command first fetches those of its keys that may still be
// at the previous owner. If no slot is, that costs one atomic load.

// importKeys fetches the keys of a request that are still at the slot's previous owner, releasing
// the lock meanwhile. It returns the lock again, or nil and the reason.
func (d *Dispatcher) importKeys(r *request, tx *engine.Txn) (*engine.Txn, outcome) {
	if tx.Spans() { // only a script that lists keys has one in a cluster
		tx.Unlock()
		if d.unsharded() {
			r.w.Error(errListsInImport)
		} else {
			r.w.Error(errWideImport)
		}
		return nil, answered
	}

	window := d.guards.Imports.Window(r.slot)
	if window == nil || r.onCopy {
		return tx, notServed
	}

	isScript := r.cmd.ID.Is(command.Script)
	if isScript && !r.mayWait { // the import has begun since tryScript looked
		tx.Unlock()
		return nil, mustWait
	}
	if isScript && r.script == nil {
		r.script = scriptImportOf(r)
	}

	keys := r.lacking(nil, tx)

	switch {
	case len(keys) == 0 && isScript && r.script.runsInCircles():
		tx.Unlock()
		answerLate(r)
		return nil, answered
	case len(keys) == 0:
		return tx, notServed
	case r.triesAgain() && window.Slow():
		tx.Unlock()
		return d.deferImport(r, window, keys)
	case !r.mayWait:
		tx.Unlock()
		return nil, mustWait
	}

	patience := d.patience(r)
	if isScript {
		patience = r.script.left(patience)
	}

	tx, late := d.pull(tx, patience, r.lacking)
	if late {
		answerLate(r)
		return nil, answered
	}

	return tx, notServed
}

// lacking implements lack.
func (r *request) lacking(dst [][]byte, tx *engine.Txn) [][]byte {
	if r.script != nil {
		dst = r.script.lacking(dst, tx)
	}

	return exec.AppendLacking(dst, tx, r.db, r.cmd, r.args)
}

// triesAgain tells whether the request's client repeats it by itself after TRYAGAIN, as a proxy and the SDK do.
func (r *request) triesAgain() bool { return r.session != nil && r.session.TriesAgain() }

// patience chooses how long a command waits in pull. A client that repeats by itself does not
// wait long, since other commands wait behind its own.
func (d *Dispatcher) patience(r *request) time.Duration {
	switch {
	case r.triesAgain():
		return pullRetry
	case !d.needsKeys(r.slot, r.cmd, r.args):
		return 0
	}

	if deadline, ok := r.ctx.Deadline(); ok {
		return max(min(ServeWait, time.Until(deadline)), 1)
	}

	return ServeWait
}

// pull fetches keys from the previous owner. It unlocks the slot meanwhile and returns the lock
// again, or nil if the slot has moved on or the keys are late. With a timeout of 0 nothing is
// late: a key that does not come at once counts as absent.
func (d *Dispatcher) pull(tx *engine.Txn, timeout time.Duration, lacks lack) (held *engine.Txn, late bool) {
	var end time.Time
	for slot := tx.Slot(); tx.Window() != 0; {
		keys := lacks(nil, tx)
		if len(keys) == 0 {
			break
		}
		tx.Unlock()
		if end.IsZero() {
			end = time.Now().Add(timeout)
		} else {
			timeout = time.Until(end) - pullRetry
			if timeout <= 0 {
				return nil, true
			} else {
				<-time.After(pullRetry) // the call has failed
			}
		}
		if w := d.guards.Imports.Window(slot); w != nil {
			d.guards.Imports.Pull(w, keys, timeout)
		}
		tx, _ = d.eng.Lock(slot)
		if tx == nil || timeout == 0 {
			break
		}
	}
	return tx, false
}

// deferImport keeps a slow previous owner from holding up a session that many callers share, one
// round trip for each key. The keys are sent for, and the command is answered TRYAGAIN. One that can
// do without them gets its lock back once it has waited long enough.
func (d *Dispatcher) deferImport(r *request, window *transfer.Window, keys [][]byte) (*engine.Txn, outcome) {
	firm := d.needsKeys(r.slot, r.cmd, r.args)
	if d.guards.Imports.Request(window, keys, firm) || firm {
		answerLate(r)
		return nil, answered
	}

	return d.lock(r.slot, r.mayWait)
}

// decides tells whether a command acts on the absence of a key: a lock would get a second
// holder, a counter would begin anew. A read may miss, and a deletion holds either way.
func decides(cmd *command.Command, args [][]byte) bool {
	return cmd.ID.Is(command.Script) || (!readOnly(cmd, args) && !cmd.ID.Is(command.Deletes))
}

// needsKeys tells whether a command must not run without its keys. Under after-crash: keep the cache has
// what no database has, and a read that missed a login on its way here would log the user out.
//
// Nor is there a miss for a collection or bitmap: an absent one reads as empty, and the application acts on that.
func (d *Dispatcher) needsKeys(slot uint16, cmd *command.Command, args [][]byte) bool {
	return decides(cmd, args) || (readOnly(cmd, args) && (d.settings.KeepsCopies || d.mayReadCollection(slot, cmd)))
}

// mayReadCollection tells whether a read in a slot that is being imported may be about a collection.
func (d *Dispatcher) mayReadCollection(slot uint16, cmd *command.Command) bool {
	switch cmd.Group {
	case "hash", "set", "sorted-set", "list", "bitmap":
		return true
	case "generic", "server": // EXISTS, TYPE, TTL, DUMP and MEMORY USAGE take any type
		w := d.guards.Imports.Window(slot)
		return w != nil && w.MayBringCollections()
	}

	return false
}

// prefetch sends for a key that a later command of a pipeline may lack, so that the commands
// wait for the previous owner together instead of in turn.
func (d *Dispatcher) prefetch(slot uint16, db dbkey.DB, key []byte) {
	if w := d.guards.Imports.Window(slot); w != nil {
		if tx, _, _ := d.eng.TryLock(slot); tx != nil {
			tx.Select(db)
			lacks := tx.Untouched(key)
			tx.Unlock()
			if lacks {
				d.guards.Imports.Request(w, [][]byte{dbkey.Name(db, key)}, false)
			}
		}
	}
}

// lack appends the keys of a request that may still be at the previous owner of the slot held.
type lack func(dst [][]byte, tx *engine.Txn) [][]byte

// pullRetry is the pause before a previous owner is asked again.
const pullRetry = 5 * time.Millisecond

func keysAreLate(slot uint16, w *resp.Writer) {
	w.Error("TRYAGAIN slot " + strconv.Itoa(int(slot)) + " has moved and its previous owner has not sent the key yet; nothing was executed, repeat the command")
}

// importAll is pull for transactions. It returns nil if it has answered with an error.
func (d *Dispatcher) importAll(tx *engine.Txn, slot uint16, w *resp.Writer, patience time.Duration, lacks lack) *engine.Txn {
	for ; tx != nil; tx = d.await(nil, slot, w) { // it has moved on already
		held, late := d.pull(tx, patience, lacks)
		if late {
			keysAreLate(slot, w)
		}
		if late || held != nil {
			return held
		}
	}

	return nil
}

// lackingOfWatch returns what the keys of a WATCH lack.
func lackingOfWatch(db dbkey.DB, args [][]byte) lack {
	watch := command.ByID(command.Watch)
	return func(dst [][]byte, tx *engine.Txn) [][]byte { return exec.AppendLacking(dst, tx, db, watch, args) }
}

// lackingOf returns what the commands of a transaction lack.
func lackingOf(t Transaction) lack {
	return func(dst [][]byte, tx *engine.Txn) [][]byte {
		var room [8][]byte
		for i := range t.Len() {
			cmd, args := t.Command(i)
			for _, k := range exec.AppendLacking(room[:0], tx, t.DB(i), cmd, args) { // valid until the next command is asked for
				dst = append(dst, slices.Clone(k))
			}
		}
		return dst
	}
}
