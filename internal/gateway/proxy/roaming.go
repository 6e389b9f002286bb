package proxy

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// A script without keys may list keys, as those do that remove a group by SCAN and DEL. A node then
// undoes it and says so, and the proxy runs it on every node.

// namesNoKeys reports whether a command is a script without keys.
func namesNoKeys(cmd *command.Command, args [][]byte) bool {
	return isScript(cmd) && len(args) > 2 && string(args[2]) == "0"
}

// roam runs a script without keys on one node or, if it lists keys, on all.
func (c *client) roam(u *upstream, j *job) {
	first := c.runStep(u, j.Command, j.r, j.r.call.Deadline)
	if !bytes.HasPrefix(first, []byte("-"+replycode.Wide+" ")) {
		j.r.reply.Buf = append(j.r.reply.Buf[:0], first...)
		return
	}
	j.r.answer(u.runOnEach(j))
}

// runOnEach runs a script that lists keys on all nodes.
func (u *upstream) runOnEach(j *job) resp.Value {
	ctx, cancel := context.WithTimeout(u.p.ctx, u.p.o.Timeout)
	defer cancel()

	if err := u.refresh(ctx, 0); err != nil { // a node that is left out would keep old values
		return errorValue(unavailable(err))
	}

	return joinResults(u.askPatiently(ctx, j, u.nodes()))
}

// mayRoam reports whether a client's transaction has a script without keys.
func (c *client) mayRoam(r *request, sh *shape, cmd *Command) bool {
	keyless := func(queued Command) bool { return namesNoKeys(queued.Spec, queued.Args) }

	return !r.inner && sh.native && sh.sharded() && slices.ContainsFunc(cmd.Queued, keyless)
}

// errListsTooEarly begins as the error of a node, which lets no script list keys in a transaction that holds one slot.
const errListsTooEarly = "ERR This Redis command is not allowed from script: through the proxy, a script that lists keys must be " +
	"the last command of its transaction; it has had no effect, so send it by itself"

// transactRoaming runs such a transaction. Whether a script lists keys shows only when the commands around it have run. It can
// then still run on all nodes, but only if it is the last: otherwise it might delete what the later ones have written.
func (c *client) transactRoaming(u *upstream, j *job) {
	reply := c.runStep(u, j.Command, j.r, j.r.call.Deadline)
	if !bytes.Contains(reply, []byte("\n-"+replycode.Wide+" ")) {
		j.r.reply.Buf = append(j.r.reply.Buf[:0], reply...)
		return
	}

	all := decode(reply)
	for i, queued := range j.Queued[:min(len(j.Queued), len(all.Elems))] {
		wasUndone := isError(all.Elems[i]) && resp.ReplyError(all.Elems[i].Str).Code() == replycode.Wide

		switch {
		case !wasUndone || !namesNoKeys(queued.Spec, queued.Args):
		case i == len(j.Queued)-1:
			all.Elems[i] = u.runOnEach(&job{queued, roaming, j.r})
		default:
			all.Elems[i] = errorValue(errListsTooEarly)
		}
	}
	j.r.answer(all)
}

// joinResults makes one reply of those that a script gave on each node: the sum of numbers, one list
// of lists of strings, or what all have said.
func joinResults(replies []resp.Value) resp.Value {
	if i := slices.IndexFunc(replies, isError); i >= 0 {
		return replies[i]
	}
	nested := func(v resp.Value) bool { return v.Kind != resp.Bulk && !v.IsNull() }
	all := replies[0]
	for _, v := range replies[1:] {
		switch {
		case v.IsNull():
		case all.IsNull():
			all = v
		case v.Kind != all.Kind, slices.ContainsFunc(v.Elems, nested), slices.ContainsFunc(all.Elems, nested), !bytes.Equal(v.Str, all.Str):
			return errorValue(fmt.Sprintf("ERR the script lists keys, so it ran on each of %d nodes, and their results do not add up; "+
				"return a number or a list of strings", len(replies)))
		default:
			all.Int += v.Int
			all.Elems = append(all.Elems, v.Elems...)
		}
	}
	return all
}
