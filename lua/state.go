package lua

import (
	"fmt"
	"log/slog"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/storage/lualib"
	vm "github.com/ringcache/ringcache/internal/storage/luavm"
)

// keepBytes bounds the buffers that an idle interpreter keeps.
const keepBytes = 64 << 10

// Reasons why a script that has run to its end gets no reply. Its writes stay.
const (
	errReplyLarge = "the reply is too large"
	errReplyDeep  = "reached lua stack limit"
)

// state is one interpreter with its sandbox. It serves one script at a time.
// Every table that a script can reach without having made it is read-only.
type state struct {
	*vm.State
	libraries *lualib.Libraries
	log       *slog.Logger

	// Written under the Engine's mutex.
	script *exec.Script
	index  int

	known known // for trials

	keys, argv arguments
	mark       int // where the script's reply starts
	logged     int // calls of redis.log

	heldLines []logLine // of an attempt, until it is known whether that counts

	// For redis.call. redis.setresp sets w.Proto.
	args     [][]byte
	argBytes []byte // behind args
	w        resp.Writer
	parser   resp.ReplyParser

	readsLarge bool // a command's reply was above MaxString
	buffered   int  // bytes that were charged because a command asked for a buffer
	walk       walk
}

func newState(e *Engine) *state {
	s := &state{State: vm.NewState(e.limits), log: e.log}
	s.Room = s.makeRoom
	s.libraries = lualib.Open(s.State)
	library := s.redisLibrary().Value()
	s.SetField(s.Globals, "redis", library)
	s.SetField(s.Globals, "server", library) // as in Valkey
	s.Globals.Meta = lualib.Functions{"__index": missingGlobal}.Table(s.State)
	s.Globals.Meta.ReadOnly = true
	s.SetField(s.Globals, "KEYS", s.keys.table.Value())
	s.SetField(s.Globals, "ARGV", s.argv.table.Value())
	s.Globals.ReadOnly = true
	return s
}

func missingGlobal(s *vm.State) int {
	if !s.Arg(2).IsText() {
		s.Errorf("Second argument to luaProtectedTableError must be a string or number")
	}
	s.Errorf("Script attempted to access nonexistent global variable '%s'", s.CheckString(2))
	return 0
}

// arguments is KEYS or ARGV. Nothing of a script outlives it, so each gets the same table.
type arguments struct {
	table vm.Table
	few   [8]vm.Value
}

func (a *arguments) fill(s *vm.State, list [][]byte) {
	items := a.few[:]
	if len(list) > len(items) {
		items = s.NewValues(len(list))
	}
	for i, b := range list {
		items[i] = vm.Borrow(b)
	}
	a.table.Reset(items[:len(list)])
}

// run executes a script and appends its reply. It reports whether the
// interpreter may be used again.
func (s *state) run(k *kept, trial bool) (reusable bool) {
	r := s.script
	before := r.W.Buf
	s.mark, s.logged, s.w.Proto = len(before), 0, 2
	s.w.Limit = max(r.LargestReply(), MaxString)
	if r.IsAttempt() {
		s.libraries.Seed(r.Seed())
	}
	body := func() {
		s.keys.fill(s.State, r.Keys)
		s.argv.fill(s.State, r.Args)
		s.reply(r.W, s.Call(k.main), 0)
	}
	var err *vm.Error
	if trial {
		err = s.Try(body)
	} else {
		err = s.Run(body)
	}
	s.endHeldLines()
	if err == nil && r.Killed() { // at its very end, and a write may have been refused
		err = &vm.Error{Stop: exec.ScriptKilled}
	}
	stopped := err != nil && err.Stop != ""
	if stopped && trial {
		r.GiveUp()
		s.tidy()
		return err.Stop == vm.NotShort // a new interpreter costs as much as dozens of scripts
	}
	if stopped && err.Stop != errReplyLarge && err.Stop != errReplyDeep {
		r.Ended()
		s.logEnd(k, err.Stop)
	}
	if !exec.TooLong(r.W, s.mark) && err != nil {
		r.W.Buf = before
		r.W.Error(failure(err, k.sha))
	}
	s.tidy()
	return !stopped
}

// logEnd reports a script that was ended, since many clients hide the error. Of one that is ended again
// and again, only some runs are logged.
func (s *state) logEnd(k *kept, why string) {
	const first, every = 10, 100

	if s.script.WillBeUndone() { // it has run on keys that only seemed absent
		return
	}
	if times := k.ended.Add(1); times <= first || times%every == 0 {
		s.log.Warn("a script was ended, and is rolled back", "sha", k.sha, "why", why, "times", times)
	}
}

// tidy drops what a script has left in the interpreter.
func (s *state) tidy() {
	s.w.Wanted = 0
	s.readsLarge = false
	s.buffered = 0
	s.walk = walk{}
	s.keys, s.argv = arguments{}, arguments{}
	s.libraries.Reset()
	if cap(s.w.Buf)+cap(s.argBytes) > keepBytes {
		s.w.Buf, s.args, s.argBytes, s.parser = nil, nil, nil, resp.ReplyParser{}
	}
}

// failure is the reply for an error that ended the script, in the form of Redis 7.
func failure(err *vm.Error, sha string) string {
	chunk, line, ok := err.Position()
	if !ok {
		chunk, line = "=[C]", -1
	}
	var text string
	switch t := err.Value.Table(); {
	case err.Stop != "" && !ok: // in the conversion of the reply
		return "ERR " + err.Stop
	case err.Stop != "":
		text = "ERR " + err.Stop
	case t == nil:
		text = "ERR " + lualib.Describe(err.Value)
	case t.Field("err").IsText():
		text = lualib.Describe(t.Field("err"))
	default:
		text = "ERR unknown error"
	}
	return fmt.Sprintf("%s script: %s, on %s:%d.", oneLine(text), sha, oneLine(chunk), line)
}
