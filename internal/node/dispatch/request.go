package dispatch

import (
	"context"
	"errors"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/protect"
	"github.com/ringcache/ringcache/internal/node/replacement"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// This file takes a request to the lock of its slot. guards.go goes on from there.

// request is a command on the node's data.
type request struct {
	ctx     context.Context
	session Session // nil for embedded calls and for commands that a peer has forwarded
	cmd     *command.Command
	args    [][]byte
	w       *resp.Writer
	slot    uint16
	db      dbkey.DB
	mayWait bool // false on an event loop

	mayWiden, wantsAll, trial, gaveUp, onLoop bool // as in exec.Call

	onCopy  bool // its lock is that of a replica
	flushed bool // it has held all slots, and flushed

	overtaken bool              // by a standstill, and has no reply yet: late.go
	admitted  replacement.Stamp // of a write without a session

	edits   *protect.Edits // of its hold, if that may matter to the database
	resumed *protect.Read  // it has waited for another client's load
	script  *scriptImport  // of a script whose slot is being imported
}

// Exec executes a client's command; see server.Handler. Without mayWait it declines whatever may
// take long: commands on the whole node, long scripts, and commands whose slot is locked by one or
// is changing its owner. With mayWait it waits up to about a second for such a slot.
func (d *Dispatcher) Exec(s Session, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) (done bool) {
	if d.Refuses(cmd, w) { // a write while the cluster is stopping
		return true
	}
	if exec.Has(cmd.ID) {
		return d.execute(&request{ctx: d.ctx, session: s, cmd: cmd, args: args, w: w, db: dbOf(s), mayWait: mayWait})
	}

	return d.services.Execute(s, cmd, args, w, mayWait)
}

// ExecIn is the short form of Exec for a command on one key; see server.Store. It leaves everything
// unusual to Exec.
func (d *Dispatcher) ExecIn(slot uint16, s Session, cmd *command.Command, args [][]byte, w *resp.Writer) (done bool) {
	if d.refreshHints.owes(s, cmd) {
		return false
	}
	if cmd.ID == command.Get {
		return d.get(s, slot, args[1], w)
	}
	return exec.Has(cmd.ID) && !d.guards.Imports.Open() &&
		d.lockAndRun(&request{ctx: d.ctx, session: s, cmd: cmd, args: args, w: w, slot: slot, db: dbOf(s)}) == answered
}

// execute answers a request, unless it would have to wait and may not.
func (d *Dispatcher) execute(r *request) (done bool) {
	ctx := r.ctx
	mark := len(r.w.Buf)

	done = d.route(r)
	for r.mayWait && d.beginsAnew(ctx, r, mark) {
		done = d.route(r)
	}

	return done
}

// route finds the slot of a request, and runs or redirects it.
func (d *Dispatcher) route(r *request) (done bool) {
	slot, keys := d.slotOf(r.cmd, r.args)
	r.slot = slot
	if r.cmd.ID.Is(command.Script) && ((keys == exec.NoKeys) || d.unsharded()) && !r.cmd.HasKeys(r.args) {
		d.observers.Keyless(r.session)
	}
	switch {
	case r.mayWait:
	case r.cmd.ID.Is(command.Script):
		return d.tryScript(r, keys)
	case keys == exec.NoKeys:
		return false
	}
	if aboutScripts(r.cmd) && !d.prepareScripts(r) {
		return true
	}
	r.mayWiden = r.cmd.ID.Is(command.Script)
	switch {
	case d.settings.Single && (keys == exec.CrossSlot || exec.OverAllKeys(r.cmd.ID)):
		return d.runSpanning(r)
	case keys == exec.CrossSlot:
		r.w.Error(errCrossSlot)
	case keys == exec.NoKeys && r.cmd.ID == command.Scan && wantsSlots(r.args):
		d.scanForProxy(r)
	case acl.AsksForSlots(r.cmd, r.args):
		d.writeServedSlots(r.w)
	case r.cmd.ID == command.Scan && d.scansImports(r):
		d.scanWhileImporting(r)
	case r.cmd.ID == command.Keys && d.guards.Imports.Open():
		d.keysWhileImporting(r)
	case r.cmd.ID == command.DBSize && d.guards.Imports.Open():
		d.countWhileImporting(r)
	case r.cmd.ID == command.RandomKey && d.guards.Imports.Open():
		d.randomKeyWhileImporting(r)
	case r.cmd.ID == command.FlushAll || r.cmd.ID == command.FlushDB:
		d.runFlush(r)
	case keys == exec.NoKeys:
		d.runKeyless(r)
	case d.refreshHints.owes(r.session, r.cmd) && d.hintRefresh(r): // only after an owner has died
	case r.cmd.ID == command.Get && d.get(r.session, slot, r.args[1], r.w):
	default:
		if r.listsKeys() {
			d.prefetchKeys(r, nil)
		}
		if result := d.lockAndRun(r); result != notServed {
			return result == answered
		}
		return d.elsewhere(r)
	}
	return true
}

// runKeyless runs a command that names no key. It holds no slot, so it can change none.
func (d *Dispatcher) runKeyless(r *request) {
	d.run(r, nil)
	if r.wantsAll {
		d.runWide(r, false)
	}
	if r.cmd.ID == command.ScriptFlush {
		d.cluster.Scripts.Flushed()
	}
}

// get answers GET without taking a lock. If it returns false, GET runs like any other command.
func (d *Dispatcher) get(s Session, slot uint16, key []byte, w *resp.Writer) bool {
	if s == nil || !s.Plain() || d.long.Load() > 0 {
		return false
	}
	if d.guards.Rules.Ruled() {
		if rule := d.ruleOfGet(s, key); rule != nil {
			return d.getRuled(rule, s, slot, key, w)
		}
	}
	mark := w.StartBulk()
	buf, _, err := d.read(s.DB(), slot, key, w.Buf, resp.LargeReply)
	if err == nil {
		w.Buf = buf
		w.EndBulk(mark)
		return true
	}
	w.CutBulk(mark)
	if !errors.Is(err, errs.ErrNotFound) {
		return false
	}
	w.Null()
	d.sampleGet(s, slot, key)
	return true
}

// read appends a key's value to dst by an optimistic read, and returns its deadline. It returns
// ErrNotServing if the node does not serve the slot, is still importing it, or might refuse a miss; and
// for a value of more than most bytes.
func (d *Dispatcher) read(db dbkey.DB, slot uint16, key, dst []byte, most int) ([]byte, int64, error) {
	if d.importing(slot) || d.mayRefuseMiss(db, key) {
		return nil, 0, errs.ErrNotServing
	}
	s := d.startSample(d.observers.Detector.Pick(slot), slot)
	value, deadline, err := d.eng.GetUpTo(db, slot, key, dst, most)
	if err != nil && d.importing(slot) { // the import began during the read
		return nil, 0, errs.ErrNotServing
	}
	if d.observers.Links.Sampling() && d.observers.Links.Picks() && !errors.Is(err, errs.ErrNotServing) {
		d.observers.Links.Read(dbkey.Append(nil, db, key), err == nil) // a copy, so that the key may stay on its caller's stack
	}
	if s.weight > 0 && (err == nil || errors.Is(err, errs.ErrNotFound)) {
		d.count(s, db, slot, borrow(key), false, len(key)+len(value)-len(dst), 1)
	}
	return value, deadline, err
}

// outcome is the result of an attempt to run a request on this node.
type outcome uint8

const (
	answered outcome = iota
	mustWait
	notServed
)

// putOff is the outcome of a request that is overtaken. An event loop leaves it to a worker; there execute takes it up.
func (r *request) putOff() outcome {
	if r.mayWait {
		return answered
	}

	return mustWait
}

// lockAndRun runs a request if this node serves its slot. Only the slot's serving bit, read under
// the shard's lock, decides that.
func (d *Dispatcher) lockAndRun(r *request) outcome {
	if r.mayWait && r.cmd.ID.Is(command.Script) {
		d.long.Add(1)
		defer d.long.Add(-1)
	}

	for {
		tx, result := d.lock(r.slot, r.mayWait)
		if tx == nil {
			return result
		}

		result = d.runLocked(r, tx)
		if r.wantsAll {
			return d.runWide(r, true)
		}
		if !r.gaveUp || r.script == nil {
			return result
		}
		r.gaveUp = false // the attempt has lacked keys, which runLocked will fetch
	}
}

// lock locks a slot, or returns nil and the reason. Even without mayWait it waits for an ordinary
// command, but not while a script or a long transaction may be holding the lock.
func (d *Dispatcher) lock(slot uint16, mayWait bool) (*engine.Txn, outcome) {
	tx, busy, _ := d.eng.TryLock(slot)
	if busy && !mayWait && d.long.Load() > 0 {
		return nil, mustWait
	}
	if busy {
		tx, _ = d.eng.Lock(slot)
	}
	return tx, notServed
}

const errCrossSlot = "CROSSSLOT Keys in request don't hash to the same slot"

// Moved answers MOVED if this node does not serve the slot and another node owns it. s may be nil.
func (d *Dispatcher) Moved(s Session, slot uint16, w *resp.Writer) bool {
	p := d.cluster.Routes()
	moved := p.OwnedElsewhere(slot) && !d.eng.Serving(slot)
	if moved {
		w.Error(p.movedError(slot))
		d.observers.Redirected(s, p.View.Hash())
	}
	return moved
}

// Prefetch starts loading the keys of the next commands, from memory or from a previous owner.
func (d *Dispatcher) Prefetch(db dbkey.DB, slots []uint16, keys [][]byte, writes bool) {
	if writes {
		d.eng.PrefetchCounts(slots)
	}
	d.eng.PrefetchIn(db, slots, keys)
	for i := 0; d.guards.Imports.Open() && i < len(keys); i++ {
		d.prefetch(slots[i], db, keys[i])
	}
}

// importing tells whether keys of the slot may still be at its previous owner.
func (d *Dispatcher) importing(slot uint16) bool {
	return d.guards.Imports.Open() && d.guards.Imports.Window(slot) != nil
}
