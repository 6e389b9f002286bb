package server

import (
	"fmt"
	"strings"

	"github.com/ringcache/ringcache/internal/lib/cputime"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

const (
	// maxQueuedBytes bounds the arguments of one transaction together.
	maxQueuedBytes = 32 << 20
	// queueStep is by how many bytes a transaction books memory.
	queueStep = 4 << 10
)

const errNoMulti = "ERR Command not allowed inside a transaction"

// transaction implements Transaction. It belongs to the goroutine that drives its session.
type transaction struct {
	s      *Session
	cmds   []queuedCommand
	ends   []int32 // where each argument ends in bytes
	bytes  []byte
	region region   // of bytes
	args   [][]byte // of the last Command
	booked int64    // what the budget of all sessions counts for it
	failed bool     // a command could not be queued
	db     dbkey.DB // of the next command that is queued

	account int32 // of the first command that has one, and one more; see Handler.Account

	work cputime.Stopwatch // runs from the first script to the end of EXEC
}

type queuedCommand struct {
	cmd *command.Command
	end int32 // where its arguments end in ends
	db  dbkey.DB
}

// newTransaction makes room for a few short commands in the same allocation.
func newTransaction(s *Session) *transaction {
	room := new(struct {
		t     transaction
		args  [4][]byte
		cmds  [4]queuedCommand
		ends  [12]int32
		bytes [112]byte
	})
	room.t = transaction{s: s, db: s.DB(), args: room.args[:0], cmds: room.cmds[:0], ends: room.ends[:0], bytes: room.bytes[:0]}
	return &room.t
}

func (t *transaction) Len() int { return len(t.cmds) }

func (t *transaction) DB(i int) dbkey.DB { return t.cmds[i].db }

func (t *transaction) Failed() bool { return t.failed }

func (t *transaction) Command(i int) (*command.Command, [][]byte) {
	first := int32(0)
	if i > 0 {
		first = t.cmds[i-1].end
	}
	from := int32(0)
	if first > 0 {
		from = t.ends[first-1]
	}
	t.args = t.args[:0]
	for _, end := range t.ends[first:t.cmds[i].end] {
		t.args = append(t.args, t.bytes[from:end:end])
		from = end
	}
	return t.cmds[i].cmd, t.args
}

// execute passes the transaction to the Handler.
func (t *transaction) execute() (done bool) {
	defer t.work.Stop()
	return t.s.srv.o.Handler.Transact(t.s, t, &t.s.w, t.s.mayWait)
}

func (t *transaction) Start(i int) (refusal string) {
	s := t.s
	if t.outOfTime(i) {
		return errExecScripts
	}
	if !s.Restricted() && s.srv.monitors.n.Load() == 0 {
		return ""
	}
	cmd, args := t.Command(i)
	refusal = s.check(t.DB(i), cmd, args, "multi").queued
	if refusal == "" && s.srv.monitors.n.Load() != 0 {
		s.showScript(cmd, args)
		s.show(cmd, args)
	}
	return refusal
}

func (t *transaction) Connection(i int) {
	cmd, args := t.Command(i)
	mark := t.s.mark
	t.s.mark, t.s.timer.inExec = len(t.s.w.Buf), true
	t.s.connection(cmd, args)
	t.s.mark, t.s.timer.inExec = mark, false
}

// add queues a command and tells why it cannot.
func (t *transaction) add(cmd *command.Command, args [][]byte) (refusal string) {
	size := len(t.bytes)
	for _, a := range args {
		size += len(a)
	}
	if size > maxQueuedBytes {
		return fmt.Sprintf(replycode.TooLarge+" a transaction holds at most %d bytes of commands; split it", maxQueuedBytes)
	}
	const perArg, perCommand = 4 + 24, 16
	need := int64(size + (len(t.ends)+len(args))*perArg + (len(t.cmds)+1)*perCommand)
	need += need / 4 // slices grow by a quarter once they are large
	if more := need - t.booked; more > 0 {
		more = (more + queueStep - 1) / queueStep * queueStep
		if need > keepSize && !t.s.askRoom(int(more)) || !t.s.srv.budget.take(more) {
			return t.s.srv.budget.refuse("the transaction was discarded: try again later")
		}
		t.booked += more
	}
	if size > cap(t.bytes) && size > keepSize {
		t.bytes = t.region.resize(t.s.srv, t.bytes, len(t.bytes), size+size/4)[:len(t.bytes)]
	}
	for _, a := range args {
		t.bytes = append(t.bytes, a...)
		t.ends = append(t.ends, int32(len(t.bytes)))
	}
	t.cmds = append(t.cmds, queuedCommand{cmd, int32(len(t.ends)), t.db})
	t.db = t.s.srv.databaseAfter(t.db, cmd, args)
	t.s.queued.Store(int32(len(t.cmds)) + 1)
	return ""
}

// fail drops the queue: nothing of it will be executed.
func (t *transaction) fail() {
	t.failed = true
	t.region.release(t.s.srv, t.bytes)
	t.cmds, t.ends, t.bytes, t.args = nil, nil, nil, nil
	t.s.srv.budget.held.Add(-t.booked)
	t.booked = 0
}

// endMulti drops the transaction, if there is one.
func (s *Session) endMulti() {
	if s.multi == nil {
		return
	}
	s.multi.fail()
	s.multi = nil
	s.queued.Store(0)
}

// discardMulti drops transaction and watches.
func (s *Session) discardMulti() {
	s.endMulti()
	s.srv.o.Handler.Forget(s)
}

// queues reports whether the command goes to enqueue if a transaction is open.
func queues(id command.ID) bool {
	switch id {
	case command.Multi, command.Exec, command.Discard, command.Quit, command.Reset:
		return false
	}
	return true
}

// enqueue puts a command into the open transaction.
func (s *Session) enqueue(cmd *command.Command, args [][]byte) {
	if cmd.ID == command.Watch {
		s.w.Error("ERR WATCH inside MULTI is not allowed")
		return
	}
	if cmd.Flags.Has(command.NoMulti) {
		s.w.Error(errNoMulti)
		return
	}
	if (!cmd.Conn || s.relayed) && !s.srv.o.Handler.Admit(s, cmd, args, &s.w) {
		return
	}
	if !s.multi.failed {
		if refusal := s.multi.add(cmd, args); refusal != "" {
			s.w.Error(refusal)
			return
		}
		if s.srv.notable.Load().each {
			s.chargeQueued(cmd, args)
		}
	}
	s.w.Simple("QUEUED")
}

// multiFailed notes an error reply to cmd, nil if unknown, in an open
// transaction. A nested MULTI and a WATCH leave it as it is.
func (s *Session) multiFailed(cmd *command.Command) {
	if cmd == nil || cmd.ID != command.Multi && cmd.ID != command.Watch {
		s.multi.fail()
	}
}

// transaction executes MULTI, EXEC and DISCARD.
func (s *Session) transaction(cmd *command.Command, args [][]byte) {
	w := &s.w
	switch {
	case cmd.ID == command.Multi && s.multi != nil:
		w.Error("ERR MULTI calls can not be nested")
	case cmd.ID == command.Multi:
		s.multi = newTransaction(s)
		s.queued.Store(1)
		w.Simple("OK")
	case s.multi == nil:
		w.Error("ERR " + strings.ToUpper(cmd.Name) + " without MULTI")
	case cmd.ID == command.Discard:
		s.discardMulti()
		w.Simple("OK")
	default:
		s.handle(cmd, args)
	}
}
