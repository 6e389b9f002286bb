package dispatch

import (
	"context"
	"errors"
	"math"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/replacement"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// This file has the ways of calls from this process, which have no session.

// Pass is a call from this process that has come through the gate. It remembers when, as the server does for
// a session, so that a write from before a standstill is known under its lock.
type Pass struct {
	d        *Dispatcher
	admitted replacement.Stamp
}

// Enter lets a call on keys in. It waits after a standstill, and for the check of a secluded node.
func (d *Dispatcher) Enter(ctx context.Context) (Pass, error) {
	admitted, err := d.guards.Gate.Enter(ctx)

	return Pass{d, admitted}, err
}

// EnterFor is Enter for any command; cmd is nil for an unknown one. One that is not on keys does not count as a use of
// a secluded node, and does not wait for its check.
func (d *Dispatcher) EnterFor(ctx context.Context, cmd *command.Command, args [][]byte) (Pass, error) {
	if cmd != nil && server.OnKeys(cmd, args) {
		return d.Enter(ctx)
	}

	return Pass{d: d}, d.guards.Gate.Wait(ctx)
}

// Call is a command of package exec, with the right number of arguments.
type Call struct {
	DB   dbkey.DB
	Cmd  *command.Command
	Args [][]byte
	// ReplicaAge lets this node's copy of the slot answer a read, unless it is more ms behind.
	ReplicaAge int64
}

// Do appends the reply to a Call. It may wait, until ctx ends.
func (p Pass) Do(ctx context.Context, c Call, w *resp.Writer) {
	r := request{ctx: ctx, cmd: c.Cmd, args: c.Args, db: c.DB, w: w, mayWait: true, admitted: p.admitted}

	switch {
	case p.d.Refuses(c.Cmd, w):
	case (c.ReplicaAge > 0) && p.d.answerFromOwnCopy(&r, c.ReplicaAge):
	default:
		p.d.execute(&r)
	}
}

func (d *Dispatcher) answerFromOwnCopy(r *request, age int64) bool {
	slot, keys := d.slotOf(r.cmd, r.args)
	r.slot = slot

	return (keys == exec.OneSlot) && d.hasCopyWithin(slot, age) && d.answerFromCopy(r)
}

// The short paths spare the commonest calls a command and its reply. They apply no guard. If any might object, they do
// nothing and return errs.ErrNotServing, as for a slot that is elsewhere, and the call has to take Do.

// Get appends the value of a key to dst.
func (p Pass) Get(slot uint16, key string, dst []byte) ([]byte, error) {
	if p.d.unsharded() { // the SDK computes slots as any cluster client does
		slot = 0
	}

	value, _, err := p.d.read(0, slot, []byte(key), dst, math.MaxInt)

	return value, err
}

// Set stores a value. It overwrites the key, so an import is no objection.
func (p Pass) Set(key string, value []byte, deadline int64) error {
	d := p.d
	slot := d.eng.Sharding.SlotString(key)
	s := d.startSample(d.observers.Detector.Pick(slot), slot)

	err := d.eng.SetUnless(slot, []byte(key), value, deadline, func() bool { return p.meetsGuard(key) })
	if s.weight > 0 && err == nil {
		d.count(s, 0, slot, key, true, len(key)+len(value), 1)
	}
	if len(value) > d.eng.MaxValue() && errors.Is(err, errs.ErrTooLarge) {
		d.ValueRefused(nil, key, int64(len(value)))
	}

	return err
}

// Delete removes a key, and reports whether it was there.
func (p Pass) Delete(key string) (found bool, err error) {
	d := p.d
	slot := d.eng.Sharding.SlotString(key)
	s := d.startSample(d.observers.Detector.Pick(slot), slot)

	tx, err := d.eng.Lock(slot)
	if err != nil {
		return false, err
	}
	if p.meetsGuard(key) || d.importing(slot) {
		tx.Unlock()
		return false, errs.ErrNotServing
	}

	name := []byte(key)
	found = tx.Delete(name)
	if found {
		tx.Announce(engine.OpDelete, name)
	}
	tx.Unlock()

	if s.weight > 0 {
		d.count(s, 0, slot, key, true, len(key), 1)
	}

	return found, nil
}

// meetsGuard tells whether runLocked has to see a write. The key's slot is locked.
func (p Pass) meetsGuard(key string) bool {
	g := &p.d.guards

	return g.Stopping() || g.Gate.StoodSince(p.admitted) || g.Rules.Applies(key)
}
