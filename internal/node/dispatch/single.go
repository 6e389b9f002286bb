package dispatch

import (
	"context"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// A single node (Options.Single) keeps its keys in slots like any other. Where a cluster node
// answers CROSSSLOT, it locks a span: the shards of all keys that a request may reach.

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
func (d *Dispatcher) lockSpan(span *engine.Span, w *resp.Writer, mayWait bool, fill func()) (tx *engine.Txn) {
	try := func() bool {
		fill()
		tx, _, _ = span.Lock(func() bool { return mayWait || d.long.Load() == 0 })
		return tx != nil
	}
	if try() || !mayWait {
		return tx
	}
	ctx, cancel := context.WithTimeout(d.ctx, ServeWait)
	defer cancel()
	await.Until(ctx, d.cluster.Barrier.Changed, try)
	if tx == nil {
		w.Error("LOADING the node is starting or stopping")
	}
	return tx
}

// runSpanning runs a command whose keys may be in several slots.
func (d *Dispatcher) runSpanning(r *request) (done bool) {
	if exec.OverAllKeys(r.cmd.ID) {
		d.long.Add(1)
		defer d.long.Add(-1)
	}
	span := d.spans.Get().(*engine.Span)
	defer d.spans.Put(span)
	tx := d.lockSpan(span, r.w, r.mayWait, func() {
		if r.listsKeys() {
			d.prefetchKeys(r, span)
		} else {
			include(span, r.cmd, r.args)
		}
	})
	if tx == nil {
		return r.mayWait
	}

	result := d.runLocked(r, tx)
	if r.flushed {
		d.recordFlushWithin(r.session)
	}

	return result == answered
}

// unlock ends a hold that began after so many flushes, and records one that was done within it.
func (d *Dispatcher) unlock(s Session, tx *engine.Txn, flushes uint64) {
	flushed := tx.Whole() && d.flushes() != flushes
	tx.Unlock()
	if flushed {
		d.recordFlushWithin(s)
	}
}

// recordFlushWithin follows a hold in which any command may have been the flush.
func (d *Dispatcher) recordFlushWithin(s Session) {
	d.observers.Record(event.New(event.Flushed, "FLUSHALL/FLUSHDB").By(userOf(s)))
}

// transactSingle is Transact under a span.
func (d *Dispatcher) transactSingle(s Session, t Transaction, w *resp.Writer, mayWait bool) (done bool) {
	st := stateOf(s)
	for i := range t.Len() {
		cmd, args := t.Command(i)
		all := exec.OverAllKeys(cmd.ID)
		if !mayWait && (all || aboutScripts(cmd) || aboutNode(cmd, args)) {
			return false
		}
		_, keys := d.slotOf(cmd, args)
		st.keyed = st.keyed || all || keys != exec.NoKeys
	}
	if !st.keyed && st.watch.Keys() == 0 {
		d.commit(s, t, 0, nil, nil, w)
		return true
	}
	span := d.spans.Get().(*engine.Span)
	defer d.spans.Put(span)
	tx := d.lockSpan(span, w, mayWait, func() {
		span.AddWatched(&st.watch)
		for i := range t.Len() {
			cmd, args := t.Command(i)
			include(span, cmd, args)
		}
	})
	if tx != nil {
		d.commit(s, t, tx.Slot(), tx, nil, w)
	} else if mayWait {
		d.Forget(s)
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
func (d *Dispatcher) runPostponed(s Session, t Transaction, later []postponed, mark int, w *resp.Writer) {
	others, from := append([]byte(nil), w.Buf[mark:]...), 0
	over := others[0] == '-'
	w.Buf = w.Buf[:mark]
	for _, p := range later {
		if !over {
			w.Raw(others[from : p.at-mark])
			from = p.at - mark
		}
		cmd, args := t.Command(p.index)
		start, since := len(w.Buf), d.clock.Elapsed()
		d.Exec(s, cmd, args, w, true)
		d.observers.Commands.Ran(s, cmd, args, w.Buf[start:], d.clock.Elapsed()-since)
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
