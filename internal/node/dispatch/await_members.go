package dispatch

import (
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// This file is the setting await-members. At times a miss does not show that a key is absent. While all nodes start, it may be in
// the file of one that is not back (handoff/awaiting.go). And a node that hears no majority serves slots whose keys are on
// the other side (handoff/minority.go).
//
// An application would take the miss for a logout, or for a lock that is free. So such a command is refused before it runs, and
// leaves no trace. That goes for all that depend on whether their key exists, and for reads of a key with a class.
// Other keys can be loaded again, and an error would cost more than the miss.
//
// At all other times a request pays two atomic loads.

// awaitsMembers tells whether any miss may be refused.
func (d *Dispatcher) awaitsMembers() bool {
	return (d.guards.StartOfAll.Load() != nil) || d.guards.Blindness.Any()
}

// mayRefuseMiss tells whether a read of a key has to take the lock, under which refusesMiss decides.
func (d *Dispatcher) mayRefuseMiss(db dbkey.DB, key []byte) bool {
	return d.awaitsMembers() && d.eng.InKeyClass(db, key)
}

// refusesMiss answers a request with an error if it needs a key that another node may have.
func (d *Dispatcher) refusesMiss(r *request, tx *engine.Txn) bool {
	return d.awaitsMembers() && d.refuseUnknownKey(r, tx, nil)
}

// refusesMissIn is refusesMiss for a transaction, which is refused as a whole.
func (d *Dispatcher) refusesMissIn(t Transaction, tx *engine.Txn, w *resp.Writer) bool {
	if tx == nil || !d.awaitsMembers() {
		return false
	}

	// A new session is written and then given its TTL, which must not count as a miss.
	written := map[string]bool{}
	var room [32]int

	for i := range t.Len() {
		cmd, args := t.Command(i)
		if d.refuseUnknownKey(&request{db: t.DB(i), cmd: cmd, args: args, w: w}, tx, written) {
			return true
		}
		if !cmd.MayWrite() || (exec.CostOfMiss(d.eng, cmd, args) != exec.MissIsFree) {
			continue
		}

		for _, k := range cmd.AppendKeys(room[:0], args) {
			written[string(dbkey.Name(t.DB(i), args[k]))] = true
		}
	}

	return false
}

// refuseUnknownKey writes the refusal of a command, if it is due. written has the names of keys that will
// have been changed before the command runs.
func (d *Dispatcher) refuseUnknownKey(r *request, tx *engine.Txn, written map[string]bool) bool {
	cost := exec.CostOfMiss(d.eng, r.cmd, r.args)
	if cost == exec.MissIsFree {
		return false
	}

	// The SDK needs these to store what it has loaded. Without them, the database would get every read of the slot.
	if (r.cmd.ID == command.Set) && loader.IsBookkeeping(r.args[1], r.args[2]) {
		cost = exec.MissIsALoad
	}

	tx.Select(r.db)
	var room [32]int

	for _, k := range r.cmd.AppendKeys(room[:0], r.args) {
		key := r.args[k]
		if ((cost == exec.MissIsALoad) && !d.eng.InKeyClass(r.db, key)) || written[string(dbkey.Name(r.db, key))] {
			continue
		}

		if why := d.whyUnknown(tx, key); why != "" {
			r.w.Error(replycode.Starting + " " + why)
			return true
		}
	}

	return false
}

// whyUnknown returns the text of the refusal if a key is missing only for now, and otherwise "".
func (d *Dispatcher) whyUnknown(tx *engine.Txn, key []byte) string {
	if since := d.guards.Blindness.Since(d.eng.Sharding.Slot(key)); (since != 0) && tx.MissesUnchanged(key, since) {
		return "the nodes are apart, and the key may be at one that this node does not reach; nothing was executed, try again; " +
			"this ends when most nodes are back, by `ringcache cluster forget` for those that are gone, or after an hour"
	}

	start := d.guards.StartOfAll.Load()
	if start == nil {
		return ""
	}

	// Once all files are back, a key can only be late in its import.
	left := start.Until - d.eng.Now()
	mayArrive := (start.Awaiting && tx.MissesUnchanged(key, start.Since)) || (!start.Awaiting && tx.Untouched(key))
	if (left <= 0) || !mayArrive {
		return ""
	}

	return "the nodes are starting, and the key may be in the file of one of them; nothing was executed, " +
		"try again; await-members ends this within " + strconv.FormatInt((left+999)/1000, 10) + "s"
}
