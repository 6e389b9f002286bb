package dispatch

import (
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// While a slot is being imported, a command first fetches those of its keys that may still be
// at the previous owner, and never runs without them. If no slot is, that costs one atomic load.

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
	if isScript && (len(keys) > 0) && (len(r.script.lacked) > 0) {
		window.NoteScriptWait()
	}

	switch {
	case len(keys) == 0 && isScript && r.script.runsInCircles():
		tx.Unlock()
		answerLate(r)
		return nil, answered
	case len(keys) == 0:
		return tx, notServed
	case r.triesAgain() && window.Slow():
		tx.Unlock()
		// Many callers share its session, which must not stand still for a round trip a key.
		d.guards.Imports.Request(window, keys)
		answerLate(r)
		return nil, answered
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
	if r.triesAgain() {
		return pullRetry
	}

	if deadline, ok := r.ctx.Deadline(); ok {
		return max(min(ServeWait, time.Until(deadline)), 1)
	}

	return ServeWait
}

// pull fetches keys from the previous owner. It unlocks the slot meanwhile and returns the lock
// again, or nil if the slot has moved on or the keys are late.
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
		if tx == nil {
			break
		}
	}
	return tx, false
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
				d.guards.Imports.Request(w, [][]byte{dbkey.Name(db, key)})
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
