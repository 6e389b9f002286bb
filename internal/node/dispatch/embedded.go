package dispatch

import (
	"context"
	"errors"
	"math"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// This file has the ways of calls from this process, which have no session.

// Call is a command from this process.
type Call struct {
	DB   dbkey.DB
	Cmd  *command.Command // one of package exec, with the right number of arguments
	Args [][]byte
	// FromCopy lets this node's copy of the slot answer a read.
	FromCopy bool
	// Admitted is what the gate has returned for the call.
	Admitted selfcheck.Stamp
}

// Do appends the reply to a Call. It may wait, until ctx ends.
func (d *Dispatcher) Do(ctx context.Context, c Call, w *resp.Writer) {
	r := request{ctx: ctx, cmd: c.Cmd, args: c.Args, db: c.DB, w: w, mayWait: true, admitted: c.Admitted}
	if c.FromCopy && d.answerFromOwnCopy(&r) {
		return
	}

	d.execute(&r)
}

func (d *Dispatcher) answerFromOwnCopy(r *request) bool {
	slot, keys := exec.SlotOf(r.cmd, r.args)
	return keys == exec.OneSlot && d.answerFromCopy(&request{db: r.db, cmd: r.cmd, args: r.args, slot: slot, w: r.w})
}

// ReadKey is the short path of an embedded Get. It appends the value to dst, or returns errs.ErrNotServing if the
// call has to take Do.
func (d *Dispatcher) ReadKey(slot uint16, key string, dst []byte) ([]byte, error) {
	value, _, err := d.read(0, slot, []byte(key), dst, math.MaxInt)

	return value, err
}

// StoreKey is the short path of an embedded Set; see ReadKey.
func (d *Dispatcher) StoreKey(key string, value []byte, deadline int64, admitted selfcheck.Stamp) error {
	if d.guards.Rules.Applies(key) { // rules apply to commands
		return errs.ErrNotServing
	}

	slot := ring.SlotString(key)
	s := d.startSample(d.observers.Detector.Pick(slot), slot)
	err := d.eng.SetUnless(slot, []byte(key), value, deadline, func() bool { return d.guards.Gate.StoodSince(admitted) })
	if s.weight > 0 && err == nil {
		d.count(s, 0, slot, key, true, len(key)+len(value), 1)
	}
	if len(value) > d.eng.MaxValue() && errors.Is(err, errs.ErrTooLarge) {
		d.ValueRefused(nil, key, int64(len(value)))
	}

	return err
}

// DeleteKey is the short path of an embedded Delete; see ReadKey.
func (d *Dispatcher) DeleteKey(key string) (found bool, err error) {
	slot := ring.SlotString(key)
	if d.importing(slot) || d.guards.Rules.Applies(key) {
		return false, errs.ErrNotServing
	}

	s := d.startSample(d.observers.Detector.Pick(slot), slot)
	found, err = d.eng.Delete(slot, []byte(key))
	if s.weight > 0 && err == nil {
		d.count(s, 0, slot, key, true, len(key), 1)
	}

	return found, err
}
