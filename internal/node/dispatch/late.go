package dispatch

import (
	"context"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// A write is checked for a standstill on its way in, but the process can freeze just afterwards: in a pipeline, in a
// script, or while the write waits for a lock, a slot or a key. It then meets one of two fates.
//
//   - It has its slot locked before the standstill is noticed. It runs, and the engine dates it before the standstill,
//     so the merge removes it if the key was changed elsewhere. The gate stays closed until all such holds have ended.
//   - It gets the lock later, when the merge may be over. It is overtaken, and waits for the same verdict as a
//     write in a socket: it is refused if the node was replaced, and else begins anew.
//
// Telling them apart costs a write one atomic load, and no reading of the clock.

// inDoubt tells whether r is a write that was let in before a standstill which has been noticed since.
func (d *Dispatcher) inDoubt(r *request) bool {
	if r.session != nil {
		return r.session.InDoubt() && r.writes()
	}

	return d.guards.Gate.StoodSince(r.admitted) && r.writes()
}

func (r *request) writes() bool { return r.cmd.MayWrite() || r.cmd.ID == command.Exec }

// overtakes is inDoubt for a request that is about to take effect. If it says yes, the request must end without
// a reply, and beginsAnew decides.
func (d *Dispatcher) overtakes(r *request) bool {
	r.overtaken = d.inDoubt(r)

	return r.overtaken
}

// beginsAnew follows each attempt at a request that may wait, whose reply begins at mark. If the request was
// overtaken, it asks whether the node was replaced, and either refuses it or returns true.
func (d *Dispatcher) beginsAnew(ctx context.Context, r *request, mark int) bool {
	if !r.overtaken && !d.wouldSendLateWriteOn(ctx, r, mark) {
		return false
	}

	r.ctx = ctx // a wait has replaced it
	r.overtaken = false
	r.script = nil // its times are from before the standstill
	r.w.Buf = r.w.Buf[:mark]

	refusal := d.lateRefusal(r)
	if refusal != "" {
		r.w.Error(refusal)
	}

	return refusal == ""
}

// wouldSendLateWriteOn tells whether a write from before a standstill has got MOVED or TRYAGAIN. Its client would
// send it again, although the caller may have given it up long ago.
func (d *Dispatcher) wouldSendLateWriteOn(ctx context.Context, r *request, mark int) bool {
	reply := r.w.Buf[mark:]
	if len(reply) == 0 || reply[0] != '-' || !r.writes() {
		return false
	}

	_ = d.guards.Gate.Wait(ctx) // until the standstill is noticed, unless the caller has no time left

	return d.inDoubt(r) && replycode.Classify(r.cmd, string(reply[1:len(reply)-2])).Repeatable()
}

// lateRefusal waits for the verdict on a write in doubt. It returns the error to reply with, or "" if the write may run.
func (d *Dispatcher) lateRefusal(r *request) string {
	if r.session != nil {
		return r.session.LateRefusal()
	}

	since := r.admitted
	r.admitted = d.guards.Gate.Stamp()
	if d.guards.ReplacedWithin(r.ctx, d.guards.Gate.Age(since)) {
		return server.RefusedForGood
	}

	return ""
}
