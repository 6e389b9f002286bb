package node

import (
	"context"
	"errors"
	"strconv"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/protect"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// This file is the path of a request in a slot that the node serves, from top to bottom. Slots
// that are changing their owner are in forward.go, transactions in multi.go.

// Session is the connection that a command came from.
type Session = server.Client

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

	overtaken bool            // by a standstill, and has no reply yet: late.go
	admitted  selfcheck.Stamp // of a write without a session

	edits   *protect.Edits // of its hold, if that may matter to the database
	resumed *protect.Read  // it has waited for another client's load
}

// Exec executes a client's command; see server.Handler. Without mayWait it declines whatever may
// take long: commands on the whole node, long scripts, and commands whose slot is locked by one or
// is changing its owner. With mayWait it waits up to about a second for such a slot.
func (n *Node) Exec(s Session, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) (done bool) {
	if n.Refuses(cmd, w) { // a write while the cluster is stopping
		return true
	}
	if exec.Has(cmd.ID) {
		return n.execute(&request{ctx: n.ctx, session: s, cmd: cmd, args: args, w: w, db: dbOf(s), mayWait: mayWait})
	}

	return n.services.Execute(s, cmd, args, w, mayWait)
}

var _ server.Store = (*Node)(nil)

// ExecIn is the short form of Exec for a command on one key; see server.Store. It leaves everything
// unusual to Exec.
func (n *Node) ExecIn(slot uint16, s Session, cmd *command.Command, args [][]byte, w *resp.Writer) (done bool) {
	if n.refreshHints.owes(s) {
		return false
	}
	if cmd.ID == command.Get {
		return n.get(s, slot, args[1], w)
	}
	return exec.Has(cmd.ID) && !n.control.Frozen() && !n.transfer.Open() &&
		n.lockAndRun(&request{ctx: n.ctx, session: s, cmd: cmd, args: args, w: w, slot: slot, db: dbOf(s)}) == answered
}

// execute answers a request, unless it would have to wait and may not.
func (n *Node) execute(r *request) (done bool) {
	ctx := r.ctx
	mark := len(r.w.Buf)

	done = n.route(r)
	for r.mayWait && n.beginsAnew(ctx, r, mark) {
		done = n.route(r)
	}

	return done
}

// route finds the slot of a request, and runs or redirects it.
func (n *Node) route(r *request) (done bool) {
	slot, keys := exec.SlotOf(r.cmd, r.args)
	r.slot = slot
	if keys == exec.NoKeys && r.cmd.ID.Is(command.Script) {
		n.noteKeyless(r.session)
	}
	switch {
	case r.mayWait:
	case r.cmd.ID.Is(command.Script):
		return n.tryScript(r, keys)
	case keys == exec.NoKeys:
		return false
	}
	if aboutScripts(r.cmd) && !n.prepareScripts(r) {
		return true
	}
	r.mayWiden = r.cmd.ID.Is(command.Script)
	switch {
	case n.o.Single && (keys == exec.CrossSlot || exec.OverAllKeys(r.cmd.ID)):
		return n.runSpanning(r)
	case keys == exec.CrossSlot:
		r.w.Error(errCrossSlot)
	case keys == exec.NoKeys && r.cmd.ID == command.Scan && wantsSlots(r.args):
		n.scanWithSlots(r)
	case r.cmd.ID == command.FlushAll || r.cmd.ID == command.FlushDB:
		from := len(r.w.Buf)
		n.flush(r)
		n.recordFlush(r, from)
		if n.protect.Ruled() && exec.ValidFlush(r.args) {
			n.protect.Flushed(r.db, r.cmd.ID == command.FlushAll)
		}
	case keys == exec.NoKeys:
		n.run(r, nil)
		if r.wantsAll {
			n.runWide(r, false)
		}
		if r.cmd.ID == command.ScriptFlush {
			n.scripts.Flushed()
		}
	case n.refreshHints.owes(r.session) && n.hintRefresh(r): // only after an owner has died
	case r.cmd.ID == command.Get && n.get(r.session, slot, r.args[1], r.w):
	default:
		if r.listsKeys() {
			n.prefetchKeys(r, nil)
		}
		if result := n.lockAndRun(r); result != notServed {
			return result == answered
		}
		return n.elsewhere(r)
	}
	return true
}

// get answers GET without taking a lock. If it returns false, GET runs like any other command.
func (n *Node) get(s Session, slot uint16, key []byte, w *resp.Writer) bool {
	if s == nil || !s.Plain() || n.long.Load() > 0 {
		return false
	}
	if n.protect.Ruled() {
		if rule := n.ruleOfGet(s, key); rule != nil {
			return n.getRuled(rule, s, slot, key, w)
		}
	}
	mark := w.StartBulk()
	buf, _, err := n.read(s.DB(), slot, key, w.Buf, resp.LargeReply)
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
	n.sampleGet(s, slot, key)
	return true
}

// read appends a key's value to dst by an optimistic read, and returns its deadline. It returns
// ErrNotServing if the node does not serve the slot, is still importing it, or might refuse a miss; and
// for a value of more than most bytes.
func (n *Node) read(db dbkey.DB, slot uint16, key, dst []byte, most int) ([]byte, int64, error) {
	if n.importing(slot) || n.mayRefuseMiss(db, key) {
		return nil, 0, errs.ErrNotServing
	}
	s := n.startSample(n.detector.Pick(slot), slot)
	value, deadline, err := n.eng.GetUpTo(db, slot, key, dst, most)
	if err != nil && n.importing(slot) { // the import began during the read
		return nil, 0, errs.ErrNotServing
	}
	if n.twins.Sampling() && n.twins.Picks() && !errors.Is(err, errs.ErrNotServing) {
		n.twins.Read(dbkey.Name(db, key), err == nil)
	}
	if s.weight > 0 && (err == nil || errors.Is(err, errs.ErrNotFound)) {
		n.count(s, db, slot, borrow(key), false, len(key)+len(value)-len(dst), 1)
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
func (n *Node) lockAndRun(r *request) outcome {
	if r.mayWait && r.cmd.ID.Is(command.Script) {
		n.long.Add(1)
		defer n.long.Add(-1)
	}
	tx, result := n.lock(r.slot, r.mayWait)
	if tx != nil && n.transfer.Open() {
		tx, result = n.importKeys(r, tx)
	}
	if tx == nil {
		return result
	}
	if n.overtakes(r) {
		tx.Unlock()
		return r.putOff()
	}
	if n.refusesMiss(r, tx) {
		tx.Unlock()
		return answered
	}
	r.onLoop = !r.mayWait
	if n.protect.Concerns(r.slot, r.cmd.ID) || r.cmd.ID.Is(command.Script) {
		n.runProtected(r, tx)
	} else {
		n.run(r, tx)
	}
	tx.Unlock()
	if r.wantsAll {
		return n.runWide(r, true)
	}
	if r.gaveUp {
		return mustWait
	}
	return answered
}

// lock locks a slot, or returns nil and the reason. Even without mayWait it waits for an ordinary
// command, but not while a script or a long transaction may be holding the lock.
func (n *Node) lock(slot uint16, mayWait bool) (*engine.Txn, outcome) {
	tx, busy, _ := n.eng.TryLock(slot)
	if busy && !mayWait && n.long.Load() > 0 {
		return nil, mustWait
	}
	if busy {
		tx, _ = n.eng.Lock(slot)
	}
	return tx, notServed
}

// run calls the command's handler. tx is the locked slot, or nil outside of any.
func (n *Node) run(r *request, tx *engine.Txn) {
	c := n.calls.Get().(*exec.Call)
	// Field by field, since c is empty: a literal would be built and then copied.
	c.Cmd, c.Args, c.Slot, c.Tx, c.W, c.DB, c.MayWiden = r.cmd, r.args, r.slot, tx, r.w, r.db, r.mayWiden
	c.Eng, c.Scripts, c.Messages, c.Fields = n.eng, n.o.Scripts, scriptMessages{n}, n.fields
	c.Single = n.o.Single
	c.Features = n.Features()
	c.Databases = n.Databases()
	c.Trial = r.trial
	c.OnLoop = r.onLoop
	c.Long = &n.long
	if s := r.session; s != nil {
		if r.cmd.ID.Is(command.Script) {
			c.Guard = s.Guard()
			c.Host = &n.scriptHost
		}
		if !s.Plain() && (r.cmd.HasKeys(r.args) || tx.Whole()) {
			n.trackReads(s, c)
		}
	}
	if tx != nil && r.cmd.Flags.Has(command.Write) {
		n.protect.Survey(tx, r.db, r.cmd, r.args)
	}
	if r.edits != nil {
		n.noteEdits(r, c)
	}
	if n.twins.Sampling() {
		n.sampleReads(r, tx)
	}
	picked, mark := n.startSample(n.detector.Pick(r.slot), r.slot), len(r.w.Buf)
	exec.Run(c)
	r.gaveUp = c.GaveUp
	if r.cmd.ID.Is(command.Script) {
		r.wantsAll = c.WantsAll
		replycode.Disarm(r.w, mark)
	}
	if c.Lacking != nil {
		n.fetchForScript(r, c.Lacking, mark)
	}
	if r.cmd.ID == command.ObjectFreq {
		n.rankFrequency(r, mark)
	} else if picked.weight > 0 && tx != nil && !r.gaveUp {
		n.countCommand(picked, r, tx, len(r.w.Buf)-mark)
	}
	if c.Refused != nil {
		n.countRefused(r.session, r.db, c.Refused.Key, c.Refused.Size)
	}
	if c.Omitted != "" && !r.gaveUp && !r.wantsAll { // else the script runs again
		if s, ok := r.session.(*server.Session); ok {
			s.NoteOmitted(c.Omitted)
		}
	}
	space := c.Space
	*c = exec.Call{}
	c.Space = space
	n.calls.Put(c)
}

// under runs a command in a slot that the caller has locked, and unlocks it.
func (n *Node) under(s Session, db dbkey.DB, cmd *command.Command, args [][]byte, slot uint16, tx *engine.Txn, w *resp.Writer) {
	r := request{session: s, cmd: cmd, args: args, slot: slot, db: db, w: w}
	if !n.refusesMiss(&r, tx) {
		n.run(&r, tx)
	}
	tx.Unlock()
}

const errCrossSlot = "CROSSSLOT Keys in request don't hash to the same slot"

// ownedElsewhere reports whether requests for a slot are redirected. A joining node redirects
// nobody: clients know it only as its previous process, whose slots it will get back.
func ownedElsewhere(p *published, slot uint16) bool {
	owner := p.view.Owner(slot)
	return owner >= 0 && !p.isSelf(owner) && !p.joining()
}

func movedError(p *published, slot uint16) string {
	return "MOVED " + strconv.Itoa(int(slot)) + " " + p.addrs[p.view.Owner(slot)]
}

// moved answers MOVED if this node does not serve the slot and another node owns it. s may be nil.
func (n *Node) moved(s Session, slot uint16, w *resp.Writer) bool {
	p := n.pub.Load()
	moved := ownedElsewhere(p, slot) && !n.eng.Serving(slot)
	if moved {
		w.Error(movedError(p, slot))
		n.noteRedirect(s, p)
	}
	return moved
}

// Prefetch starts loading the keys of the next commands, from memory or from a previous owner.
func (n *Node) Prefetch(db dbkey.DB, slots []uint16, keys [][]byte, writes bool) {
	if writes {
		n.eng.PrefetchCounts(slots)
	}
	n.eng.PrefetchIn(db, slots, keys)
	for i := 0; n.transfer.Open() && i < len(keys); i++ {
		n.prefetch(slots[i], db, keys[i])
	}
}

// Closed forgets a session that has ended.
func (n *Node) Closed(s Session) {
	n.services.SessionClosed(s)
	s.SetAttachment(nil)
}

// importing tells whether keys of the slot may still be at its previous owner.
func (n *Node) importing(slot uint16) bool {
	return n.transfer.Open() && n.transfer.Window(slot) != nil
}
