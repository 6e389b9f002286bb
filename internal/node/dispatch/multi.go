package dispatch

import (
	"strconv"

	"github.com/ringcache/ringcache/internal/node/protect"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// Transaction is the commands between MULTI and EXEC.
type Transaction = server.Transaction

const (
	// maxLoopCommands is the length of the longest transaction that runs on an event loop.
	maxLoopCommands = 128
	// maxWatched bounds the keys that one session watches, maxWatchedBytes what
	// those of all sessions take together.
	maxWatched      = 1024
	maxWatchedBytes = 64 << 20
	// watchCost is what a watched key takes beside its bytes.
	watchCost = 128
)

const (
	errExecAbort = "EXECABORT Transaction discarded because of previous errors."
	errMixed     = "ERR this command works on the whole node and cannot be used in a transaction with keys"
)

// watch is WATCH key [key ...]. In a cluster all watched keys of a session must be in one slot,
// because EXEC checks them under one lock.
func (d *Dispatcher) watch(s Session, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) bool {
	st := openState(s)
	slot, keys := d.slotOf(cmd, args)
	if !d.settings.Single && (keys == exec.CrossSlot || st.watch.Keys() > 0 && st.watch.Slot() != slot) {
		w.Error(errCrossSlot)
		return true
	}
	if d.unsharded() && d.Moved(s, d.clientSlot(s, slot, cmd, args), w) { // the wait for the lock knows no key
		return true
	}
	bytes := int64(0)
	for _, key := range args[1:] {
		bytes += int64(2*len(key) + watchCost)
	}
	if st.watch.Keys()+len(args)-1 > maxWatched {
		w.Error(replycode.TooLarge + " a connection watches at most " + strconv.Itoa(maxWatched) + " keys; watch fewer")
		return true
	}
	if d.watches.bytes.Add(bytes) > maxWatchedBytes {
		d.watches.bytes.Add(-bytes)
		w.Error(replycode.Busy + " the watched keys of all connections take " + strconv.Itoa(maxWatchedBytes) + " bytes, the limit; try again later")
		return true
	}
	var tx *engine.Txn
	if keys == exec.CrossSlot {
		span := d.spans.Get().(*engine.Span)
		defer d.spans.Put(span)
		tx = d.lockSpan(span, w, mayWait, func() { include(span, cmd, args) })
	} else { // a key that was imported after the WATCH would count as changed
		tx = d.lockWithKeys(s, slot, w, mayWait, lackingOfWatch(s.DB(), args))
	}
	if tx == nil {
		d.watches.bytes.Add(-bytes)
		return mayWait
	}
	st.bytes += bytes
	tx.Select(s.DB())
	for _, key := range args[1:] {
		tx.Watch(&st.watch, key)
	}
	tx.Unlock()
	if st.keys == 0 {
		d.watches.sessions.Add(1)
	}
	d.watches.keys.Add(int64(st.watch.Keys() - st.keys))
	st.keys = st.watch.Keys()
	w.Simple("OK")
	return true
}

// lockWithKeys locks a slot for WATCH or EXEC, which cannot be forwarded, and imports the keys that
// it lacks. If it returns nil, it has answered with mayWait and done nothing without.
func (d *Dispatcher) lockWithKeys(s Session, slot uint16, w *resp.Writer, mayWait bool, lacks lack) *engine.Txn {
	tx, _ := d.lock(slot, mayWait)
	if tx == nil && mayWait {
		tx = d.await(s, slot, w)
	}

	switch {
	case tx == nil || !d.guards.Imports.Open():
	case mayWait:
		return d.importAll(tx, slot, w, ServeWait, lacks)
	case tx.Window() != 0 && len(lacks(nil, tx)) > 0:
		tx.Unlock()
		return nil
	}

	return tx
}

// unwatch ends the watches of a session. It runs on event loops, so it does not wait for a script
// or a long transaction.
func (d *Dispatcher) unwatch(s Session) {
	st := stateOf(s)
	if st == nil {
		return
	}
	if st.watch.Keys() > 0 && d.long.Load() > 0 {
		s.SetAttachment(&clientState{keyed: st.keyed, wide: st.wide, hinted: st.hinted, patience: st.patience, seen: st.seen, notes: st.notes})
		d.unwatching.Go(func() { d.endWatch(st) }) // ends when the shard is free
		return
	}
	d.endWatch(st)
}

func (d *Dispatcher) endWatch(st *clientState) {
	d.eng.Unwatch(&st.watch)
	d.watches.bytes.Add(-st.bytes)
	if st.keys > 0 {
		d.watches.sessions.Add(-1)
		d.watches.keys.Add(-int64(st.keys))
	}
	st.bytes, st.keys = 0, 0
}

// Forget ends the watches of a session and what is known of its transaction.
func (d *Dispatcher) Forget(s Session) {
	d.unwatch(s)
	if st := stateOf(s); st != nil {
		st.keyed, st.wide = false, false
	}
}

// Admit tells whether a command may be queued, and answers if not.
func (d *Dispatcher) Admit(s Session, cmd *command.Command, args [][]byte, w *resp.Writer) bool {
	switch slot, keys := d.slotOf(cmd, args); {
	case d.Refuses(cmd, w):
		return false
	case d.settings.Single:
		return true
	case d.unsharded():
		return d.admitUnsharded(s, cmd, args, w)
	case keys == exec.CrossSlot:
		w.Error(errCrossSlot)
		return false
	case keys == exec.OneSlot:
		// Where this node waits to take the slot over, EXEC will wait.
		if d.Moved(s, slot, w) {
			return false
		}
		openState(s).keyed = true
	case !holdSafe(cmd):
		openState(s).wide = true
	}
	if st := stateOf(s); st != nil && st.keyed && st.wide {
		w.Error(errMixed)
		return false
	}
	return true
}

// holdSafe reports whether a command without keys may run while a slot is locked.
func holdSafe(cmd *command.Command) bool {
	return cmd.Conn || exec.HoldSafe(cmd.ID) || cmd.ID == command.Unwatch || cmd.ID == command.Publish
}

// aboutScripts reports whether a command may compile or run a script, which takes too long for a loop.
func aboutScripts(cmd *command.Command) bool {
	return cmd.ID.Is(command.Script) || cmd.Parent != nil && cmd.Parent.ID == command.ScriptCmd
}

// Transact executes a transaction under one lock of its slot; see server.Handler. Without mayWait
// it declines long transactions and those with a command that Exec would decline.
func (d *Dispatcher) Transact(s Session, t Transaction, w *resp.Writer, mayWait bool) (done bool) {
	if d.refusesIn(t, w) {
		d.Forget(s)
		return true
	}

	st := openState(s)
	if mayWait {
		if !d.fetchScriptsOf(s, t, w) {
			d.Forget(s)
			return true
		}
		st.scripts.fetched = true
		defer func() { st.scripts.fetched = false }()
		d.long.Add(1)
		defer d.long.Add(-1)
	} else if t.Len() > maxLoopCommands || st.wide && !t.Failed() {
		return false
	}
	if d.settings.Single {
		return d.transactSingle(s, t, w, mayWait)
	}
	slot, hasSlot := st.watch.Slot(), st.watch.Keys() > 0
	for i := range t.Len() {
		cmd, args := t.Command(i)
		switch own, keys := d.slotOf(cmd, args); {
		case !mayWait && aboutScripts(cmd):
			return false
		case keys != exec.NoKeys && hasSlot && own != slot:
			w.Error(errCrossSlot)
			d.Forget(s)
			return true
		case keys != exec.NoKeys:
			slot, hasSlot = own, true
		}
	}
	if !st.keyed {
		d.observers.Keyless(s)
	}
	var tx *engine.Txn
	var script *scriptImport
	if hasSlot || (st.keyed && d.unsharded() && !t.Failed()) {
		var span *engine.Span
		if d.unsharded() && st.wide && mayWait {
			span = d.spans.Get().(*engine.Span)
			defer d.spans.Put(span)
		}
		tx, script = d.lockForExec(s, t, slot, span, w, mayWait)
		if tx == nil {
			if mayWait {
				d.Forget(s)
			}
			return mayWait
		}
	}
	d.commit(s, t, slot, tx, script, w)
	return true
}

// lockForExec is lockWithKeys for a transaction, with the guards of runLocked that may make it wait. The others are in
// commit. script is nil unless it has scripts and its slot is being imported. With a span, the lock may be that of all shards.
func (d *Dispatcher) lockForExec(s Session, t Transaction, slot uint16, span *engine.Span, w *resp.Writer, mayWait bool) (_ *engine.Txn, script *scriptImport) {
	r := request{session: s, cmd: command.ByID(command.Exec), slot: slot, w: w}
	mark := len(w.Buf)

	for {
		tx := d.lockWithKeys(s, slot, w, mayWait, lackingOf(t))
		if tx != nil && span != nil {
			whole, refused := d.widen(t, tx, span, w)
			if whole == nil && !refused {
				continue
			}
			tx = whole
		}
		if tx != nil && d.importing(slot) && stateOf(s).keyed && exec.LastScript(t) >= 0 {
			tx = d.importForScripts(&r, t, tx)
		}
		if tx != nil {
			if !d.overtakes(&r) {
				return tx, r.script
			}
			tx.Unlock()
		}

		if !mayWait || !d.beginsAnew(d.ctx, &r, mark) {
			return nil, nil
		}
	}
}

// commit checks the watches and executes a transaction, and unlocks tx. That is nil if the
// transaction needs no lock.
func (d *Dispatcher) commit(s Session, t Transaction, slot uint16, tx *engine.Txn, script *scriptImport, w *resp.Writer) {
	if !exec.ReserveReply(d.eng, tx, t, w) {
		tx.Unlock()
		return // the server calls again with a larger buffer
	}
	defer d.Forget(s)
	changed := false
	st := stateOf(s)
	if tx != nil {
		changed = tx.Changed(&st.watch)
		tx.Unwatch(&st.watch)
		if !st.keyed { // it was locked only for the watches
			tx.Unlock()
			tx = nil
		}
	}
	var later []postponed
	mark, flushes := len(w.Buf), d.flushes()
	switch {
	case t.Failed():
		w.Error(errExecAbort)
	case d.refusesIn(t, w): // again, since it may have waited
	case changed:
		w.NullArray()
	case d.refusesMissIn(t, tx, w):
	case exec.Claim(d.eng, tx, t, w):
		later = d.transact(s, t, slot, tx, script, w)
	}
	if tx != nil {
		d.unlock(s, tx, flushes)
	}
	if later != nil {
		d.runPostponed(s, t, later, mark, w)
	}
}

// transact executes the queued commands. Once the reply exceeds the output limit, the rest are
// executed without replies.
func (d *Dispatcher) transact(s Session, t Transaction, slot uint16, tx *engine.Txn, script *scriptImport, w *resp.Writer) (later []postponed) {
	mark := len(w.Buf)
	w.Array(t.Len())
	over := false
	since := d.clock.Elapsed()
	var edits *protect.Edits
	if tx != nil && d.guards.Rules.Active() {
		edits = d.guards.Rules.Edits(connectionOf(s), false)
		defer edits.Settle(tx, patienceOf(s))
	}
	for i := range t.Len() {
		cmd, args := t.Command(i)
		start := len(w.Buf)
		denied := t.Start(i)
		switch {
		case denied != "":
			w.Error(denied)
		case cmd.Conn:
			t.Connection(i)
		case cmd.ID == command.Unwatch:
			w.Simple("OK")
		case cmd.ID == command.Publish, cmd.ID == command.SPublish, cmd.ID == command.Wait:
			d.services.Queued(s, cmd, args, w)
		case tx == nil:
			d.Exec(s, cmd, args, w, true)
		case d.anyKeys() && aboutNode(cmd, args):
			later = append(later, postponed{i, start})
			continue
		default:
			d.runQueued(&request{session: s, cmd: cmd, args: args, slot: slot, db: t.DB(i), w: w, edits: edits, script: script}, tx)
		}
		now := d.clock.Elapsed()
		if denied != "" {
			d.observers.Commands.Failed(cmd, false, w.Buf[start:])
		} else {
			d.observers.Commands.Ran(s, cmd, args, w.Buf[start:], now-since)
		}
		since = now
		over = over || w.Over(mark)
		if over {
			w.Buf = w.Buf[:start]
		}
	}
	if over {
		replyTooLarge(w, mark)
	}
	return later
}

// replyTooLarge replaces the reply of a transaction, which starts at mark.
func replyTooLarge(w *resp.Writer, mark int) {
	w.Buf = w.Buf[:mark]
	w.Error(replycode.TooLarge + " the transaction was executed, but its reply is above " + strconv.Itoa(w.Limit) +
		" bytes, the output limit of a session; split the transaction, or raise output-limit")
}
