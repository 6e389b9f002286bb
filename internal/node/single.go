package node

import (
	"context"
	"fmt"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// A single node (Options.Single) keeps its keys in slots like any other. Where a cluster node
// answers CROSSSLOT, it locks a span: the shards of all keys that a request may reach.

var errNoPeers = fmt.Errorf("%w: the node that was called runs with single and takes no members; restart it without single to grow it into a cluster", errs.ErrMismatch)

// errWasMember refuses the warm file of a cluster's member: it has a part of the keys, and the
// other members may have changed them.
func (n *Node) errWasMember() error {
	return fmt.Errorf("%w: single: %s has the entries of a member of a cluster with %s; start without single and drain the others first, or remove the file",
		errs.ErrConfig, n.o.Engine.File, n.warm.members[0])
}

// include adds the keys that a command may reach to a span.
func include(span *engine.Span, cmd *command.Command, args [][]byte) {
	if exec.OverAllKeys(cmd.ID) {
		span.AddAll()
		return
	}
	includeKeys(span, cmd, args)
}

// includeKeys adds the keys that a command names.
func includeKeys(span *engine.Span, cmd *command.Command, args [][]byte) {
	var room [128]int
	for _, k := range cmd.AppendKeys(room[:0], args) {
		span.Add(args[k])
	}
}

// lockSpan locks what fill adds to an empty span, by the rules of lock. If it returns nil, it has
// answered with mayWait and done nothing without.
func (n *Node) lockSpan(span *engine.Span, w *resp.Writer, mayWait bool, fill func()) (tx *engine.Txn) {
	try := func() bool {
		fill()
		tx, _, _ = span.Lock(func() bool { return mayWait || n.long.Load() == 0 })
		return tx != nil
	}
	if try() || !mayWait {
		return tx
	}
	ctx, cancel := context.WithTimeout(n.ctx, serveWait)
	defer cancel()
	await.Until(ctx, n.barrier.Changed, try)
	if tx == nil {
		w.Error("LOADING the node is starting or stopping")
	}
	return tx
}

// runSpanning runs a command whose keys may be in several slots.
func (n *Node) runSpanning(r *request) (done bool) {
	if exec.OverAllKeys(r.cmd.ID) {
		n.long.Add(1)
		defer n.long.Add(-1)
	}
	span := n.spans.Get().(*engine.Span)
	defer n.spans.Put(span)
	tx := n.lockSpan(span, r.w, r.mayWait, func() {
		if r.listsKeys() {
			n.prefetchKeys(r, span)
		} else {
			include(span, r.cmd, r.args)
		}
	})
	if tx == nil {
		return r.mayWait
	}
	flushes := n.flushes()
	r.onLoop = !r.mayWait
	n.runProtected(r, tx)
	n.unlock(r.session, tx, flushes)
	return !r.gaveUp
}

// unlock ends a hold that began after so many flushes, and records one that was done within it.
func (n *Node) unlock(s Session, tx *engine.Txn, flushes uint64) {
	flushed := tx.Whole() && n.flushes() != flushes
	tx.Unlock()
	if flushed {
		n.Record(event.New(event.Flushed, "FLUSHALL/FLUSHDB").By(userOf(s)))
	}
}

// transactSingle is Transact under a span.
func (n *Node) transactSingle(s Session, t Transaction, w *resp.Writer, mayWait bool) (done bool) {
	st := stateOf(s)
	for i := range t.Len() {
		cmd, args := t.Command(i)
		all := exec.OverAllKeys(cmd.ID)
		switch {
		case !mayWait && (all || aboutScripts(cmd) || aboutNode(cmd, args)):
			return false
		case n.Refuses(cmd, w):
			n.Forget(s)
			return true
		}
		_, keys := exec.SlotOf(cmd, args)
		st.keyed = st.keyed || all || keys != exec.NoKeys
	}
	if !st.keyed && st.watch.Keys() == 0 {
		n.commit(s, t, 0, nil, w)
		return true
	}
	span := n.spans.Get().(*engine.Span)
	defer n.spans.Put(span)
	tx := n.lockSpan(span, w, mayWait, func() {
		span.AddWatched(&st.watch)
		for i := range t.Len() {
			cmd, args := t.Command(i)
			include(span, cmd, args)
		}
	})
	if tx != nil {
		n.commit(s, t, tx.Slot(), tx, w)
	} else if mayWait {
		n.Forget(s)
	}
	return tx != nil || mayWait
}

// aboutNode reports whether a command, such as INFO or CONFIG, takes locks of its own.
func aboutNode(cmd *command.Command, args [][]byte) bool {
	return !cmd.HasKeys(args) && !holdSafe(cmd) && !exec.OverAllKeys(cmd.ID)
}

// postponed is a command about the node in a transaction with keys. It runs after the others,
// when their span is unlocked.
type postponed struct {
	index int // in the transaction
	at    int // where its reply belongs in the writer's buffer
}

// runPostponed completes the reply of a transaction, which starts at mark.
func (n *Node) runPostponed(s Session, t Transaction, later []postponed, mark int, w *resp.Writer) {
	others, from := append([]byte(nil), w.Buf[mark:]...), 0
	over := others[0] == '-'
	w.Buf = w.Buf[:mark]
	for _, p := range later {
		if !over {
			w.Raw(others[from : p.at-mark])
			from = p.at - mark
		}
		cmd, args := t.Command(p.index)
		start, since := len(w.Buf), n.clock.Elapsed()
		n.Exec(s, cmd, args, w, true)
		n.Ran(s, cmd, args, w.Buf[start:], n.clock.Elapsed()-since)
		over = over || w.Over(mark)
		if over {
			w.Buf = w.Buf[:start]
		}
	}
	w.Raw(others[from:])
	if over || w.Over(mark) {
		replyTooLarge(w, mark)
	}
}
