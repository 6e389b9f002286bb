package node

import (
	"strconv"

	"github.com/ringcache/ringcache/internal/node/protect"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/protection"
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

// clientState is the node's state of a client's session.
type clientState struct {
	watch  engine.Watch
	bytes  int64  // counted in Node.watched
	keys   int    // counted in Node.watchedKeys
	keyed  bool   // the open transaction has commands with keys
	wide   bool   // it has commands over the whole node
	hinted uint64 // the last round in which it got a refresh hint

	patience *protection.Patience // nil until one of its reads has waited
	lastWait *lastWait            // nil before its first WAIT

	keylessIn uint64 // see noteKeyless
	redirects redirectStreak
	seen      *protection.Seen // nil until it reads while a rule has early
	scripts   scriptLookups
}

func stateOf(s Session) *clientState {
	st, _ := s.Attachment().(*clientState)
	return st
}

func openState(s Session) *clientState {
	st := stateOf(s)
	if st == nil {
		st = new(clientState)
		s.SetAttachment(st)
	}
	return st
}

// watch is WATCH key [key ...]. In a cluster all watched keys of a session must be in one slot,
// because EXEC checks them under one lock.
func (n *Node) watch(s Session, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) bool {
	st := openState(s)
	slot, keys := exec.SlotOf(cmd, args)
	if !n.o.Single && (keys == exec.CrossSlot || st.watch.Keys() > 0 && st.watch.Slot() != slot) {
		w.Error(errCrossSlot)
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
	if n.watches.bytes.Add(bytes) > maxWatchedBytes {
		n.watches.bytes.Add(-bytes)
		w.Error(replycode.Busy + " the watched keys of all connections take " + strconv.Itoa(maxWatchedBytes) + " bytes, the limit; try again later")
		return true
	}
	var tx *engine.Txn
	if keys == exec.CrossSlot {
		span := n.spans.Get().(*engine.Span)
		defer n.spans.Put(span)
		tx = n.lockSpan(span, w, mayWait, func() { include(span, cmd, args) })
	} else { // a key that was imported after the WATCH would count as changed
		tx = n.lockWithKeys(s, slot, w, mayWait, lackingOfWatch(s.DB(), args))
	}
	if tx == nil {
		n.watches.bytes.Add(-bytes)
		return mayWait
	}
	st.bytes += bytes
	tx.Select(s.DB())
	for _, key := range args[1:] {
		tx.Watch(&st.watch, key)
	}
	tx.Unlock()
	if st.keys == 0 {
		n.watches.sessions.Add(1)
	}
	n.watches.keys.Add(int64(st.watch.Keys() - st.keys))
	st.keys = st.watch.Keys()
	w.Simple("OK")
	return true
}

// lockWithKeys locks a slot for WATCH or EXEC, which cannot be forwarded, and imports the keys that
// it lacks. If it returns nil, it has answered with mayWait and done nothing without.
func (n *Node) lockWithKeys(s Session, slot uint16, w *resp.Writer, mayWait bool, lacks lack) *engine.Txn {
	tx, _ := n.lock(slot, mayWait)
	if tx == nil && mayWait {
		tx = n.await(s, slot, w)
	}
	if tx != nil && n.transfer.Open() {
		tx, _ = n.importAll(tx, slot, w, mayWait, lacks)
	}
	return tx
}

// unwatch ends the watches of a session. It runs on event loops, so it does not wait for a script
// or a long transaction.
func (n *Node) unwatch(s Session) {
	st := stateOf(s)
	if st == nil {
		return
	}
	if st.watch.Keys() > 0 && n.long.Load() > 0 {
		s.SetAttachment(&clientState{keyed: st.keyed, wide: st.wide, hinted: st.hinted, patience: st.patience, lastWait: st.lastWait, seen: st.seen})
		n.wg.Go(func() { n.endWatch(st) }) // ends when the shard is free
		return
	}
	n.endWatch(st)
}

func (n *Node) endWatch(st *clientState) {
	n.eng.Unwatch(&st.watch)
	n.watches.bytes.Add(-st.bytes)
	if st.keys > 0 {
		n.watches.sessions.Add(-1)
		n.watches.keys.Add(-int64(st.keys))
	}
	st.bytes, st.keys = 0, 0
}

// Forget ends the watches of a session and what is known of its transaction.
func (n *Node) Forget(s Session) {
	n.unwatch(s)
	if st := stateOf(s); st != nil {
		st.keyed, st.wide = false, false
	}
}

// Admit tells whether a command may be queued, and answers if not.
func (n *Node) Admit(s Session, cmd *command.Command, args [][]byte, w *resp.Writer) bool {
	switch slot, keys := exec.SlotOf(cmd, args); {
	case n.Refuses(cmd, w):
		return false
	case n.o.Single:
		return true
	case keys == exec.CrossSlot:
		w.Error(errCrossSlot)
		return false
	case keys == exec.OneSlot:
		// Where this node waits to take the slot over, EXEC will wait.
		if n.moved(s, slot, w) {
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
func (n *Node) Transact(s Session, t Transaction, w *resp.Writer, mayWait bool) (done bool) {
	st := openState(s)
	if mayWait {
		if !n.fetchScriptsOf(s, t, w) {
			n.Forget(s)
			return true
		}
		st.scripts.fetched = true
		defer func() { st.scripts.fetched = false }()
		n.long.Add(1)
		defer n.long.Add(-1)
	} else if t.Len() > maxLoopCommands || st.wide && !t.Failed() {
		return false
	}
	if n.o.Single {
		return n.transactSingle(s, t, w, mayWait)
	}
	slot, hasSlot := st.watch.Slot(), st.watch.Keys() > 0
	for i := range t.Len() {
		cmd, args := t.Command(i)
		switch own, keys := exec.SlotOf(cmd, args); {
		case !mayWait && aboutScripts(cmd):
			return false
		case keys != exec.NoKeys && hasSlot && own != slot:
			w.Error(errCrossSlot)
			fallthrough
		case n.Refuses(cmd, w):
			n.Forget(s)
			return true
		case keys != exec.NoKeys:
			slot, hasSlot = own, true
		}
	}
	if !st.keyed {
		n.noteKeyless(s)
	}
	var tx *engine.Txn
	if hasSlot {
		tx = n.lockForExec(s, t, slot, w, mayWait)
		if tx == nil {
			if mayWait {
				n.Forget(s)
			}
			return mayWait
		}
	}
	n.commit(s, t, slot, tx, w)
	return true
}

// commit checks the watches and executes a transaction, and unlocks tx. That is nil if the
// transaction needs no lock.
func (n *Node) commit(s Session, t Transaction, slot uint16, tx *engine.Txn, w *resp.Writer) {
	if !exec.ReserveReply(n.eng, tx, t, w) {
		tx.Unlock()
		return // the server calls again with a larger buffer
	}
	defer n.Forget(s)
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
	mark, flushes := len(w.Buf), n.flushes()
	switch {
	case t.Failed():
		w.Error(errExecAbort)
	case changed:
		w.NullArray()
	case n.refusesMissIn(t, tx, w):
	case exec.Claim(n.eng, tx, t, w):
		later = n.transact(s, t, slot, tx, w)
	}
	if tx != nil {
		n.unlock(s, tx, flushes)
	}
	if later != nil {
		n.runPostponed(s, t, later, mark, w)
	}
}

// transact executes the queued commands. Once the reply exceeds the output limit, the rest are
// executed without replies.
func (n *Node) transact(s Session, t Transaction, slot uint16, tx *engine.Txn, w *resp.Writer) (later []postponed) {
	mark := len(w.Buf)
	w.Array(t.Len())
	over := false
	since := n.clock.Elapsed()
	var edits *protect.Edits
	if tx != nil && n.protect.Active() {
		edits = n.protect.Edits(connectionOf(s), false)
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
		case cmd.ID == command.Publish || cmd.ID == command.SPublish:
			n.messageRelay.publishCommand(cmd, args, w)
		case cmd.ID == command.Wait:
			n.copies.waitCommand(ended, s, args, w)
		case tx == nil:
			n.Exec(s, cmd, args, w, true)
		case n.o.Single && aboutNode(cmd, args):
			later = append(later, postponed{i, start})
			continue
		default:
			n.runQueued(&request{session: s, cmd: cmd, args: args, slot: slot, db: t.DB(i), w: w, edits: edits}, tx)
		}
		now := n.clock.Elapsed()
		if denied != "" {
			n.Failed(cmd, false, w.Buf[start:])
		} else {
			n.Ran(s, cmd, args, w.Buf[start:], now-since)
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
