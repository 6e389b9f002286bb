package exec

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Scripts runs the scripts of EVAL and keeps those that EVALSHA names. The
// package lua has the one that the server uses.
type Scripts interface {
	// Run executes a script and appends exactly one reply to r.W. It must end
	// within bounds of its own: the caller holds a slot. It must not keep r.
	Run(r *Script)
	// Load compiles a script, keeps it and returns its SHA-1 in hexadecimal
	// digits.
	Load(source []byte) (sha string, err error)
	// Exists tells whether a script of that SHA-1 is kept.
	Exists(sha []byte) bool
	// Flush forgets all scripts.
	Flush()
}

// ScriptKiller is implemented by Scripts that serve SCRIPT KILL.
type ScriptKiller interface {
	// Kill ends the running scripts that have not written. It returns how many
	// it ended and how many it had to leave.
	Kill() (killed, left int)
}

// Messages is pub/sub as scripts see it. Neither method may block.
type Messages interface {
	// Receivers counts who would get a message at this node.
	Receivers(channel []byte, shard bool) int
	Publish(channel, message []byte, shard bool)
}

// ShebangError is an error of Load about the #! line of a script.
type ShebangError string

func (e ShebangError) Error() string { return string(e) }

// LoadErrorReply returns the reply for an error of Load.
func LoadErrorReply(err error) string {
	if _, ok := errors.AsType[ShebangError](err); ok {
		return "ERR " + err.Error()
	}
	return "ERR Error compiling script (new function): " + err.Error()
}

// Script is one execution of a script.
type Script struct {
	// Source is the text; nil for EVALSHA, which gives SHA.
	Source, SHA []byte
	Keys, Args  [][]byte
	// ReadOnly makes Call refuse writes. EVAL_RO sets it, and Run may.
	ReadOnly bool
	W        *resp.Writer

	inner   Call         // for the commands of the script
	outcome atomic.Int32 // 0, then scriptWrote or scriptKilled for good

	undo    *engine.Undo // nil until it writes or publishes
	ended   bool         // see Ended
	starved bool         // a write found no memory
	narrow  bool         // it has tried to list keys without holding all slots
	gaveUp  bool         // see GiveUp

	room     ScriptRoom // nil until it has asked for memory
	undoRoom int64      // the size of undo when it last asked
}

var executions = sync.Pool{New: func() any { return new(Script) }}

const (
	scriptWrote = iota + 1
	scriptKilled
)

// Call executes one command of the script and appends its reply, or the error
// for which it was not executed, to w. A trial may give up instead.
func (r *Script) Call(args [][]byte, w *resp.Writer) {
	if r.narrow { // it has caught the error; nothing that it does now will count
		w.Error(errScriptRefused)
		return
	}
	if a := r.inner.Attempts; a != nil && a.halted {
		w.Error(errKeysElsewhere)
		return
	}
	r.inner.Args, r.inner.W = args, w
	r.inner.wantsSpare = false
	mark := len(w.Buf)
	r.inner.fromScript(r)
	if len(w.Buf) > mark && w.Buf[mark] == '-' {
		nameReplyLimit(w, mark)
	}
	if r.undo != nil {
		r.undo.Trim()
	}
}

// Clustered reports whether the script runs on a node with cluster support.
func (r *Script) Clustered() bool { return !r.inner.anyKeys() }

// Permits reports whether the user of the script may run a command, and whether
// there is such a command.
func (r *Script) Permits(args [][]byte) (permitted, known bool) {
	cmd := scriptCommand(args)
	if cmd == nil {
		return false, false
	}
	return r.inner.Guard == nil || cmd.ArityOK(len(args)) && r.inner.Guard(nil, args) == "", true
}

// Kill keeps the script from ever writing; it reports false if it is too late
// for that. Any goroutine may call it.
func (r *Script) Kill() bool { return r.settle(scriptKilled) }

// Killed reports whether Kill has succeeded.
func (r *Script) Killed() bool { return r.outcome.Load() == scriptKilled }

func (r *Script) settle(outcome int32) bool {
	return r.outcome.CompareAndSwap(0, outcome) || r.outcome.Load() == outcome
}

// ScriptKilled is the message of a script that SCRIPT KILL has ended.
const ScriptKilled = "Script killed by user with SCRIPT KILL..."

// maxScriptBitOp bounds the bytes that a BITOP reads: the time limit of a script
// cannot interrupt a command.
const maxScriptBitOp = 256 << 20

const (
	errScriptBitOp   = replycode.TooLarge + " BITOP in a script reads at most 256 MiB; name fewer keys"
	errNoScripts     = "ERR scripts are not served here"
	errScriptUnknown = "ERR Unknown Redis command called from script"
	errScriptArity   = "ERR Wrong number of args calling Redis command from script"
	errScriptRefused = "ERR This Redis command is not allowed from script"
	errScriptWrite   = "ERR Write commands are not allowed from read-only scripts."
	errScriptSlot    = "ERR Script attempted to access a non local key in a cluster node"
	errKeysNegative  = "ERR Number of keys can't be negative"
	errKeysTooMany   = "ERR Number of keys can't be greater than number of args"
)

// eval: EVAL script numkeys [key ...] [arg ...], and EVALSHA, EVAL_RO and
// EVALSHA_RO. Without keys a cluster node runs it without a hold, and it can call
// nothing that needs one.
func eval(c *Call) {
	if c.Scripts == nil {
		c.W.Error(errNoScripts)
		return
	}
	n, ok := c.integer(c.Args[2])
	if !ok {
		return
	}
	rest := c.Args[3:]
	switch {
	case n < 0:
		c.W.Error(errKeysNegative)
		return
	case n > int64(len(rest)):
		c.W.Error(errKeysTooMany)
		return
	}
	r := executions.Get().(*Script)
	r.Keys, r.Args, r.W, r.ReadOnly = rest[:n], rest[n:], c.W, c.Cmd.Flags.Has(command.ReadOnly)
	r.inner = *c
	defer func() {
		c.Refused = r.inner.Refused
		c.Omitted = r.inner.Omitted
		if r.room != nil {
			r.room.Leave()
		}
		*r = Script{}
		executions.Put(r)
	}()
	if id := c.Cmd.ID; id == command.Eval || id == command.EvalRO {
		r.Source = c.Args[1]
	} else {
		r.SHA = c.Args[1]
	}
	r.inner.scripted = true
	mark := len(c.W.Buf)
	discarded := false
	switch {
	case c.Trial:
		r.try(c, mark)
		discarded = r.gaveUp
	case c.Attempts != nil:
		discarded = r.attempt(c, mark)
	default:
		c.Scripts.Run(r)
	}
	switch {
	case discarded:
	case r.narrow:
		c.WantsAll = r.undoAll(mark, errScriptRefused)
	default:
		r.conclude(mark)
	}
	if r.inner.DB != c.DB && c.Tx != nil {
		c.Tx.Select(c.DB)
	}
}

// scriptCommand returns the command or subcommand that a script names, or nil.
func scriptCommand(args [][]byte) *command.Command {
	cmd := command.Lookup(args[0])
	switch {
	case cmd == nil || cmd.Flags.Has(command.Internal):
		return nil
	case cmd.Subs != nil && len(args) > 1:
		return cmd.Sub(args[1])
	}
	return cmd
}

// fromScript executes a command that a script calls.
func (c *Call) fromScript(r *Script) {
	cmd := scriptCommand(c.Args)
	if cmd == nil {
		text := unknownInScript(c.Args[0])
		if text != errScriptUnknown {
			c.Omitted = string(c.Args[0])
		}
		c.W.Error(text)
		return
	}
	c.Cmd = cmd
	hasKeys := cmd.HasKeys(c.Args)
	refusal := ""
	switch {
	case !cmd.ArityOK(len(c.Args)):
		c.W.Error(errScriptArity)
	case cmd.Flags.Has(command.NoScript):
		c.W.Error(errScriptRefused)
	case c.Trial && !c.suitsTrial(hasKeys):
		r.GiveUp()
	case c.denies(cmd, &refusal):
		c.W.Error(refusal)
	case r.ReadOnly && (cmd.Flags.Has(command.Write) || publishes(cmd.ID)):
		c.W.Error(errScriptWrite)
	case hasKeys && !c.owns():
		c.W.Error(errScriptSlot)
	case hasKeys && c.Attempts != nil && !r.noteLacking(c):
		c.W.Error(errKeysElsewhere)
	case cmd.ID == command.Select:
		r.selectDB(c)
	case cmd.ID == command.SwapDB && !c.Single:
		c.W.Error(errSwapInCluster)
	case c.widensFor(cmd) && !c.Tx.Whole() && c.MayWiden:
		r.narrow = true
		c.W.Error(errScriptRefused)
	case cmd.ID == command.BitOp && valuesSize(c.Tx, c.Args[3:]) > maxScriptBitOp:
		c.W.Error(errScriptBitOp)
	case cmd.Flags.Has(command.Write) && !r.settle(scriptWrote):
		c.W.Error("ERR " + ScriptKilled)
	case publishes(cmd.ID) && c.Messages != nil:
		r.publish(c)
	case hasKeys && Has(cmd.ID), OverAllKeys(cmd.ID) && c.Tx.Whole() && (c.Single || c.widensFor(cmd)):
		if c.Read != nil && cmd.Flags.Has(command.ReadOnly) {
			r.noteReads(c)
		}
		if cmd.Flags.Has(command.Write) {
			r.write(c)
		} else {
			r.read(c)
		}
	case cmd.ID == command.Ping && len(c.Args) == 1:
		c.W.Simple("PONG")
	case cmd.ID == command.Echo, cmd.ID == command.Ping && len(c.Args) == 2:
		c.W.Bulk(c.Args[1])
	case HoldSafe(cmd.ID) && Has(cmd.ID):
		Run(c)
	default:
		c.W.Error(errScriptRefused)
	}
}

// unknownInScript names a command that is left out: the user of a library has not written its
// scripts, and sees only this message.
func unknownInScript(name []byte) string {
	if why := command.WhyOmitted(name); why != "" {
		return errScriptUnknown + ": " + strings.ToUpper(string(name)) + " - " + why
	}
	return errScriptUnknown
}

// listsKeys reports whether a command reads keys that it does not name.
func listsKeys(cmd *command.Command) bool {
	return OverAllKeys(cmd.ID) && !cmd.ID.Is(command.Script) && !cmd.Flags.Has(command.Write)
}

// widensFor reports whether a script in a cluster gets all slots for a command. In a sharded cluster, a flush would
// reach only one node's keys.
func (c *Call) widensFor(cmd *command.Command) bool {
	flushes := (cmd.ID == command.FlushAll) || (cmd.ID == command.FlushDB)

	return listsKeys(cmd) || (flushes && !c.Single && c.anyKeys())
}

func publishes(id command.ID) bool { return id == command.Publish || id == command.SPublish }

// denies asks the guard.
func (c *Call) denies(cmd *command.Command, refusal *string) bool {
	if c.Guard != nil {
		*refusal = c.Guard(cmd, c.Args)
	}
	return *refusal != ""
}

// owns reports whether all keys are in slots that are locked and served.
func (c *Call) owns() bool {
	if c.Tx.Whole() {
		return c.Single || c.servesKeys()
	}
	if c.Tx.Spans() {
		return c.spansKeys()
	}
	if c.Tx == nil {
		return false
	}
	slot, keys := SlotIn(c.Eng.Sharding, c.Cmd, c.Args)
	return keys == OneSlot && slot == c.Slot
}

func (c *Call) servesKeys() bool {
	var room [32]int
	for _, k := range c.Cmd.AppendKeys(room[:0], c.Args) {
		if !c.Eng.Serving(c.Eng.Sharding.Slot(c.Args[k])) {
			return false
		}
	}
	return true
}

// script: SCRIPT LOAD | EXISTS | FLUSH | KILL | HELP
func script(c *Call) {
	sub := c.subcommand()
	switch {
	case sub == nil:
	case c.Scripts == nil:
		c.W.Error(errNoScripts)
	case sub.ID == command.ScriptKill:
		killScripts(c)
	case sub.ID == command.ScriptExists:
		c.W.Array(len(c.Args) - 2)
		for _, sha := range c.Args[2:] {
			c.writeBool(c.Scripts.Exists(sha))
		}
	case sub.ID == command.ScriptFlush:
		if len(c.Args) > 3 || len(c.Args) == 3 && !is(c.Args[2], "SYNC") && !is(c.Args[2], "ASYNC") {
			c.W.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
			return
		}
		c.Scripts.Flush()
		c.W.Simple("OK")
	default:
		sha, err := c.Scripts.Load(c.Args[2])
		if err != nil {
			c.W.Error(LoadErrorReply(err))
			return
		}
		c.W.BulkString(sha)
	}
}

func killScripts(c *Call) {
	var killed, left int
	if k, ok := c.Scripts.(ScriptKiller); ok {
		killed, left = k.Kill()
	}
	switch {
	case killed > 0:
		c.W.Simple("OK")
	case left > 0:
		c.W.Error("UNKILLABLE Sorry the script already executed write commands against the dataset. It ends at its time limit at the latest.")
	default:
		c.W.Error("NOTBUSY No scripts in execution right now.")
	}
}
