package dispatch

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// In a cluster a script holds one slot, or none. One that lists keys, as with SCAN, needs them all.
// Nothing tells that beforehand, so the script is undone at that call and run again under a span of
// all shards. There it may use any key that this node serves, as in Redis Cluster.

const (
	errWideImport = "TRYAGAIN the script lists keys, and some keys of this node are still at their previous owner; repeat it when the transfer has ended"
	errWideRouted = replycode.Wide + " the script lists keys, and would see only those of one node; " +
		"give it no keys and send it through a proxy, or send it to each node"
)

// runWide runs a script that has asked for all slots.
func (d *Dispatcher) runWide(r *request, hasKeys bool) outcome {
	r.wantsAll = false
	// The SDK and the proxy hide the nodes from their callers, who would take a part for the whole.
	if !d.unsharded() && (r.session == nil || r.session.TriesAgain()) {
		r.w.Error(errWideRouted)
		return answered
	}
	d.long.Add(1)
	defer d.long.Add(-1)
	span := d.spans.Get().(*engine.Span)
	defer d.spans.Put(span)
	tx, err := span.LockAll()
	if err != nil {
		r.w.Error("LOADING the node is stopping")
		return answered
	}
	if hasKeys && !d.eng.Serving(r.slot) {
		tx.Unlock()
		return notServed
	}

	result := d.runLocked(r, tx)
	if r.flushed {
		d.recordFlushWithin(r.session)
	}

	return result
}

// runQueued runs a command of a transaction that holds a slot. A proxy's script without keys is undone if it lists keys, so
// that the proxy can run it on each node.
func (d *Dispatcher) runQueued(r *request, tx *engine.Txn) {
	r.mayWiden = r.cmd.ID.Is(command.Script) && !r.cmd.HasKeys(r.args) && IsProxy(r.session) && !d.unsharded()

	d.run(r, tx)
	if r.wantsAll {
		r.w.Error(errWideRouted)
	}
	if r.gaveUp {
		d.refuseQueuedScript(r.slot, r.script.lacked, r.w)
	}
}
