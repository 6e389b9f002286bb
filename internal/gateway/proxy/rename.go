package proxy

import (
	"context"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// RENAME across slots copies the key and then deletes it, so every failure leaves the value under at
// least one name. The old key is watched meanwhile. Otherwise the delete could take a write that the
// copy lacks, and two clients that rename in opposite directions could delete both keys.

// renameTries bounds the copies of a key that other clients keep changing.
const renameTries = 8

const (
	keptOld = "; the key still has its old name, and may have the new one too"
	keptNew = "; the key has its new name, and may still have the old one too"
)

// renamesAcrossSlots reports whether a command is such a RENAME. A step of a Plan never is, because
// the Plan counts on a write being executed wholly or not at all.
func (r *request) renamesAcrossSlots(sh *shape, cmd *Command) bool {
	return cmd.Spec.ID == command.Rename && sh.sharded() && !r.inner && r.c.p.splitting() != SplitNothing &&
		ring.Slot(cmd.Args[1]) != ring.Slot(cmd.Args[2])
}

// renaming is one RENAME across slots.
type renaming struct {
	worker *client // not the caller, which may have a WATCH of its own
	u      *upstream
	job    *job
	copied bool
}

// rename runs on the client's goroutine. No further try begins after ctx has ended.
func (c *client) rename(ctx context.Context, u *upstream, j *job) resp.Value {
	worker := &client{p: c.p, loop: c.loop, running: true}
	worker.drained.L = c.loop
	defer worker.unwatch()

	n := renaming{worker: worker, u: u, job: j}
	for range renameTries {
		if reply, done := n.try(); done {
			return reply
		}
		if ctx.Err() != nil {
			break
		}
	}
	return errorValue("ERR the key kept changing during a RENAME across slots" + keptOld + "; try again")
}

// try is not done if the old key has changed before it could be deleted.
func (n *renaming) try() (reply resp.Value, done bool) {
	old := n.job.Args[1]
	ok := resp.Value{Kind: resp.SimpleString, Str: []byte("OK")}
	if watched := n.do(n.command(command.Watch, old))[0]; isError(watched) {
		return withOutcome(watched, keptOld), true
	}

	read := n.do(n.command(command.Dump, old), n.command(command.PTTL, old))
	payload := read[0]
	ttl := read[1]
	gone := payload.IsNull() || ttl.Int < -1
	switch {
	case isError(payload):
		return withOutcome(payload, keptOld), true
	case isError(ttl):
		return withOutcome(ttl, keptOld), true
	case gone && n.copied: // it may have been evicted or lost with its node, so the copy stays
		return ok, true
	case gone:
		return errorValue("ERR no such key"), true
	}

	if stored := n.store(payload.Str, ttl.Int); isError(stored) {
		return withOutcome(stored, keptOld), true
	}
	n.copied = true

	exec := n.command(command.Exec)
	exec.Queued = []Command{n.command(command.Del, old)}
	deleted := n.do(exec)[0]
	if deleted.Kind == resp.Array {
		deleted = elem(deleted, 0)
	}
	if isError(deleted) {
		return withOutcome(deleted, keptNew), true
	}
	return ok, !deleted.IsNull()
}

// store writes the new key. The payload counts against buffer-limit while it waits for that key's node.
func (n *renaming) store(payload []byte, pttl int64) resp.Value {
	loop := n.worker.loop
	loop.Lock()
	refusal := n.worker.refuseToMerge(0, len(payload))
	loop.merging += len(payload)
	loop.Unlock()
	defer func() {
		loop.Lock()
		defer loop.Unlock()
		loop.merging -= len(payload)
	}()
	if refusal != "" {
		return errorValue(refusal)
	}

	// PTTL says 0 for a key in its last millisecond, which RESTORE would keep forever.
	ttl := int64(0)
	if pttl >= 0 {
		ttl = max(pttl, 1)
	}
	return n.do(n.command(command.Restore, n.job.Args[2], strconv.AppendInt(nil, ttl, 10), payload, []byte("REPLACE")))[0]
}

func (n *renaming) command(id command.ID, args ...[]byte) Command {
	spec := command.ByID(id)
	return Command{Spec: spec, Args: append([][]byte{[]byte(spec.Name)}, args...), DB: n.job.DB}
}

func (n *renaming) do(cmds ...Command) []resp.Value {
	return n.worker.do(n.u, cmds, n.job.r.account, 2)
}

func withOutcome(failure resp.Value, outcome string) resp.Value {
	return errorValue(string(failure.Str) + outcome)
}
