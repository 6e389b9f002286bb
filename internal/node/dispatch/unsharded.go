package dispatch

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// In an unsharded cluster all keys have one slot, so requests take the usual way and never cross slots. This file has
// what is left to accept all that a single node accepts, and to keep cluster clients working.

const (
	// The proxy and the SDK know these words, and repeat the request by themselves.
	errListsInImport = "TRYAGAIN slot 0 has moved and is still arriving, and the request is about all keys; repeat it"
	errShardedScan   = replycode.Mismatch + " " + replycode.NeedsUnsharded
)

// Sharding tells the server in which slots keys are stored.
func (d *Dispatcher) Sharding() ring.Sharding { return d.eng.Sharding }

func (d *Dispatcher) unsharded() bool { return d.eng.Sharding == ring.Unsharded }

// anyKeys tells whether a command, script or transaction may use any keys together.
func (d *Dispatcher) anyKeys() bool { return d.settings.Single || d.unsharded() }

// slotOf is exec.SlotIn for this node.
func (d *Dispatcher) slotOf(cmd *command.Command, args [][]byte) (uint16, exec.Keys) {
	return exec.SlotIn(d.eng.Sharding, cmd, args)
}

// clientSlot returns the slot for a redirect. A cluster client corrects its table by that, so it must be the one that the
// client has computed. Only a proxy knows that an unsharded cluster has one slot.
func (d *Dispatcher) clientSlot(s Session, slot uint16, cmd *command.Command, args [][]byte) uint16 {
	if !d.unsharded() || IsProxy(s) || (cmd == nil) {
		return slot
	}

	computed, _ := exec.SlotOf(cmd, args)

	return computed
}

// admitUnsharded is Admit. What is about all keys belongs to their owner, like a command that names some.
func (d *Dispatcher) admitUnsharded(s Session, cmd *command.Command, args [][]byte, w *resp.Writer) bool {
	_, keys := d.slotOf(cmd, args)
	overAll := exec.OverAllKeys(cmd.ID)
	keyed := overAll || (keys != exec.NoKeys)
	if keyed && d.Moved(s, d.clientSlot(s, 0, cmd, args), w) {
		return false
	}

	st := openState(s)
	st.keyed = st.keyed || keyed
	st.wide = st.wide || overAll || aboutNode(cmd, args)

	return true
}

// reachOf tells whether a transaction has a command that is about all keys, and a script, which may turn out to be.
func reachOf(t Transaction) (allKeys, script bool) {
	for i := range t.Len() {
		cmd, _ := t.Command(i)
		if cmd.ID.Is(command.Script) {
			script = true
		} else if exec.OverAllKeys(cmd.ID) {
			allKeys = true
		}
	}

	return allKeys, script
}

// widen exchanges a transaction's lock of the slot for one of all shards, if it may need that. It returns nil if the slot has
// moved in between, so that the caller has to begin anew, or if it has refused the transaction.
func (d *Dispatcher) widen(t Transaction, tx *engine.Txn, span *engine.Span, w *resp.Writer) (_ *engine.Txn, refused bool) {
	allKeys, script := reachOf(t)
	if !allKeys && (!script || d.importing(0)) { // a script that lists keys during an import fails by itself
		return tx, false
	}

	tx.Unlock()
	if d.importing(0) {
		w.Error(errListsInImport)
		return nil, true
	}

	whole, err := span.LockAll()
	if err != nil {
		w.Error("LOADING the node is stopping")
		return nil, true
	}
	if !d.eng.Serving(0) || d.importing(0) {
		whole.Unlock()
		return nil, false
	}

	return whole, false
}
