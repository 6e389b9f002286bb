package cutover

import (
	"bytes"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// round is a run of commands that go through the phases together, under the rules of one step.
type round struct {
	*Plan
	rules
	do  proxy.Do
	ops []op // run may leave some at the end to the next round

	ticket int64
	keys   []*keyState
	byName map[string]*keyState
	began  time.Time // when it asked for its latches

	misses  []miss
	readErr error // of a read on the other side that timed out
}

func (r *round) run() {
	if r.fallBack && r.ops[0].Spec.ID == command.Scan {
		r.scan(&r.ops[0])
		return
	}
	if r.fallBack && r.ops[0].Spec.ID == command.Keys {
		r.listBoth(&r.ops[0])
		return
	}
	if !r.direct {
		r.admit()
	}
	for i := range r.ops {
		o := &r.ops[i]
		o.side = r.first
		if !r.direct {
			o.reply, o.failed = r.refusal(o)
		}
	}
	if r.fallBack {
		r.locate()
		r.execute(r.other)
	}
	r.execute(r.first)
	if r.fallBack {
		r.fillMisses()
	}
	if !r.direct {
		r.repeatOnOther(&r.ops[0])
		r.finishOnOther()
		r.unlatch(release)
	}
}

func (r *round) execute(side proxy.Side) {
	var cmds []proxy.Command
	var ran []*op
	for i := range r.ops {
		if o := &r.ops[i]; o.side == side && !o.failed {
			cmds, ran = append(cmds, o.Command), append(ran, o)
		}
	}
	if len(cmds) == 0 {
		return
	}
	for i, v := range r.do(side, cmds) {
		o := ran[i]
		o.reply = v
		if o.Spec.ID == command.Append && side == proxy.Old { // only its reply tells the size
			r.observeSize(o.keys[0], v.Int)
		}
	}
}

// finishOnOther removes what was written from the other side. A write is acknowledged only after
// that. A change of the TTL is repeated instead, if the key lives there.
func (r *round) finishOnOther() {
	var cmds []proxy.Command
	var writers []*op
	var names [][]byte
	for i := range r.ops {
		o := &r.ops[i]
		for j := 0; j < len(o.written) && o.mayHaveWritten(); j++ {
			c := newCommand([]byte("DEL"), o.written[j])
			if o.follows() {
				c = o.Command
			}
			cmds, writers = append(cmds, c), append(writers, o)
			names = append(names, o.written[j])
		}
	}
	if len(cmds) == 0 {
		return
	}
	if r.other == proxy.New {
		cmds = append(cmds, r.unlatching(release)...) // behind the deletes, which saves a round trip
	}
	replies := r.do(r.other, cmds)
	for i, o := range writers {
		if o.follows() {
			r.followed(o, replies[i])
		} else {
			r.deleted(o, names[i], replies[i])
		}
	}
}

func (o *op) follows() bool { return o.kind == expires && o.latches[0].elsewhere }

// followed takes the other side's reply to a change of the TTL.
func (r *round) followed(o *op, v resp.Value) {
	if r.other == proxy.Old {
		r.oldExpires.Add(1)
	}
	switch {
	case o.reply.Kind == resp.Error:
	case r.fallBack && saysAbsent(o.reply) && o.latches[0].unfit != "":
		o.reply = v
	case v.Kind == resp.Error && resp.ReplyError(v.Str).Code() != "WRONGTYPE":
		o.reply = unavailable("the command was executed, but %s may still have the previous TTL: %s", sideNames[r.other], v.Str)
	}
}

// deleted takes the other side's reply to the delete that follows a write.
func (r *round) deleted(o *op, key []byte, v resp.Value) {
	if v.Kind == resp.Error {
		r.failedDeletes.Add(1)
		if !r.spools[r.other].add(key) {
			r.lostDeletes.Add(1)
		}
	}
	switch latchErr := r.byName[string(key)].latchErr; {
	case o.reply.Kind == resp.Error:
	case v.Kind == resp.Error:
		o.reply = unavailable("the command was executed, but %s may still have the previous value: %s", sideNames[r.other], v.Str)
	case latchErr != nil:
		o.reply = unavailable("the command was executed, but another proxy may bring the previous value back: %v", latchErr)
	case time.Since(r.began) >= controlapi.Settle: // the latch has expired, and a window may have opened and settled
		o.reply = unavailable("the command was executed, but took more than %v, so a copy may have brought the previous value back", controlapi.Settle)
	case o.kind == deletes && r.fallBack:
		o.reply.Int = max(o.reply.Int, v.Int)
	}
}

// mayHaveWritten is false for a command that was certainly refused.
func (o *op) mayHaveWritten() bool {
	id := o.Spec.ID
	if o.failed || o.reply.Kind != resp.Error {
		return !o.failed && !(id == command.Exec && o.reply.IsNull())
	}
	if replycode.Classify(o.Spec, string(o.reply.Str)) == replycode.Rejected {
		return false
	}
	// A script can fail halfway, and so can an MSET that a proxy has split.
	partly := (id.Is(command.Script) && o.Spec.MayWrite()) || id == command.MSet || id == command.None && o.side == proxy.Old
	switch resp.ReplyError(o.reply.Str).Code() {
	case "ERR":
		return partly || o.side == proxy.Old // Twemproxy reports its own timeouts as ERR
	case "WRONGTYPE", "OOM", "NOPERM":
		return partly
	case replycode.TooLarge:
		return partly || bytes.Contains(o.reply.Str, []byte("reply"))
	}
	return true
}
