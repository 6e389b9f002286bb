package dispatch

import (
	"context"
	"errors"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/protect"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// This file calls package protect around the commands that may matter to the database.

// readingOf says how a session's read takes part in the rules. One that follows WATCH is a part of a
// transaction.
func readingOf(s Session) (*server.Session, protection.Reading) {
	session, ok := s.(*server.Session)
	if !ok {
		return nil, protection.Exempt
	}
	if st := stateOf(s); st != nil && st.keys > 0 {
		return nil, protection.Exempt
	}
	return session, session.Reading()
}

// patienceOf returns that of a session which has waited before, or nil.
func patienceOf(s Session) *protection.Patience {
	if s == nil || stateOf(s) == nil {
		return nil
	}
	return stateOf(s).patience
}

// connectionOf returns the server's session behind s, or nil.
func connectionOf(s Session) *server.Session {
	session, _ := s.(*server.Session)
	return session
}

// readOf describes a session's read, but for its command.
func (d *Dispatcher) readOf(s Session) protect.Read {
	session, reading := readingOf(s)
	q := protect.Read{Session: session, Reading: reading, DB: s.DB(), Caller: protect.CallerOf(session)}
	if reading != protection.Waits || !d.guards.Rules.HasEarly() {
		return q
	}

	st := openState(s)
	if st.seen == nil {
		st.seen = new(protection.Seen)
	}
	q.Seen = st.seen
	return q
}

// hold is protect.Service.Hold.
func (d *Dispatcher) hold(q *protect.Read, tx *engine.Txn) bool {
	tx.Select(q.DB)
	return d.guards.Rules.Hold(q, tx, func() *protection.Patience {
		st := openState(q.Session)
		if st.patience == nil {
			st.patience = new(protection.Patience)
		}
		return st.patience
	})
}

// ruleOfGet returns the rule that a session's GET is subject to, or nil.
func (d *Dispatcher) ruleOfGet(s Session, key []byte) *protect.Rule {
	rule := d.guards.Rules.ForReads(s.DB(), key)
	if rule == nil {
		return nil
	}
	if _, reading := readingOf(s); reading == protection.Exempt {
		return nil
	}
	return rule
}

// sampleGet tells the sample of a GET that has missed without a rule.
func (d *Dispatcher) sampleGet(s Session, slot uint16, key []byte) {
	weight, counts := d.guards.Rules.Picks(slot)
	if !counts {
		return
	}
	if session, reading := readingOf(s); reading != protection.Exempt {
		d.guards.Rules.SampleMiss(protect.CallerOf(session), s.DB(), slot, key, weight)
	}
}

// getRuled is get for a key whose rule is about reads. A hit takes no lock either.
func (d *Dispatcher) getRuled(rule *protect.Rule, s Session, slot uint16, key []byte, w *resp.Writer) bool {
	q := d.readOf(s)
	if q.Reading == protection.Again || q.Reading == protection.Late { // how its wait ends is counted
		return false
	}
	mark := w.StartBulk()
	start := len(w.Buf)
	buf, deadline, err := d.read(s.DB(), slot, key, w.Buf, resp.LargeReply)
	if err == nil && !d.guards.Rules.Early(&q, rule, slot, key, buf[start:], deadline) {
		w.Buf = buf
		w.EndBulk(mark)
		return true
	}
	w.CutBulk(mark)
	if err == nil {
		w.Null()
		return true
	}
	if !errors.Is(err, errs.ErrNotFound) {
		return false
	}
	// Who loads is decided under the lock, so that no store falls in between.
	tx, _ := d.lock(slot, false)
	if tx == nil {
		return false
	}
	defer tx.Unlock()
	tx.Select(s.DB())
	if _, found := tx.Glance(key); found || d.importing(slot) {
		tx.Uncount(0, 1)
		return false
	}
	q.Cmd = command.ByID(command.Get)
	q.Args = [][]byte{[]byte("GET"), key}
	q.W = w
	if d.hold(&q, tx) {
		tx.Uncount(0, 1)
		return true
	}
	from := len(w.Buf)
	w.Null()
	d.guards.Rules.Answered(&q, tx, from)
	return true
}

// runProtected is run for a command that is no part of a transaction.
func (d *Dispatcher) runProtected(r *request, tx *engine.Txn) {
	q := protect.Read{Reading: protection.Exempt}
	use := protection.UseOf(r.cmd.ID, r.args)
	switch {
	case r.resumed != nil:
		q = *r.resumed
	case use.Reads() && r.session != nil:
		q = d.readOf(r.session)
		q.Cmd = r.cmd
		q.Args = r.args
		q.W = r.w
		q.Admitted = d.guards.Gate.Awake()
	case d.guards.Rules.HasEarly() && protection.Checks(r.cmd.ID, r.args):
		d.guards.Rules.Checked(tx, protect.CallerOf(connectionOf(r.session)), r.db, r.cmd, r.args)
	}
	if q.Reading != protection.Exempt && d.guards.Rules.Ruled() && d.hold(&q, tx) {
		return
	}
	script := r.cmd.ID.Is(command.Script)
	if !r.cmd.Flags.Has(command.ReadOnly) && (use == protection.Delete || d.guards.Rules.Active() || (script && d.guards.Rules.PicksScript())) {
		r.edits = d.guards.Rules.Edits(connectionOf(r.session), !script)
	}
	mark := len(r.w.Buf)
	flushes := d.flushes()
	d.run(r, tx)
	r.flushed = tx.Whole() && d.flushes() != flushes
	if r.edits != nil && !r.gaveUp {
		r.edits.Settle(tx, patienceOf(r.session))
	}
	r.edits = nil
	if q.Reading != protection.Exempt {
		d.guards.Rules.Answered(&q, tx, mark)
	}
}

// noteEdits tells r.edits what a command, or each command of a script, is about to write.
func (d *Dispatcher) noteEdits(r *request, c *exec.Call) {
	edits, tx, slot, guard := r.edits, c.Tx, c.Slot, c.Guard
	if !r.cmd.ID.Is(command.Script) {
		edits.Note(tx, r.db, r.cmd, r.args)
		return
	}
	c.Guard = func(cmd *command.Command, args [][]byte) (refusal string) {
		if guard != nil {
			refusal = guard(cmd, args)
		}
		if cmd == nil || refusal != "" || tx == nil || !cmd.ArityOK(len(args)) {
			return refusal
		}
		if own, keys := d.slotOf(cmd, args); tx.Spans() || keys == exec.OneSlot && own == slot {
			d.guards.Rules.Survey(tx, tx.DB(), cmd, args)
			edits.Note(tx, tx.DB(), cmd, args)
		}
		return ""
	}
}

// ResumeRead executes a read that has waited, like an embedded call: its session has gone on.
func (d *Dispatcher) ResumeRead(ctx context.Context, q *protect.Read) {
	_ = d.guards.Gate.Wait(d.ctx)
	if !d.Refuses(q.Cmd, q.W) {
		d.execute(&request{ctx: ctx, cmd: q.Cmd, args: q.Args, db: q.DB, w: q.W, mayWait: true, resumed: q, admitted: q.Admitted})
	}
}
