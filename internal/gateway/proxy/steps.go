package proxy

import (
	"net"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Some commands usually go straight to the shared connections, but now and then take several steps. They
// then run on the client's goroutine, which makes its later commands wait.

// mayTakeSteps spares all other commands the question.
var mayTakeSteps = [command.NumCommands]bool{
	command.Rename: true, command.Exec: true,
	command.Del: true, command.Unlink: true, command.Exists: true, command.Touch: true,
	command.Eval: true, command.EvalRO: true, command.EvalSHA: true, command.EvalSHARO: true,
}

// takesSteps reports whether a command needs the client's goroutine. The loop is locked.
func (c *client) takesSteps(r *request, u *upstream, sh *shape, cmd *Command) bool {
	switch {
	case !sh.cluster:
		return false
	case countsKeys(cmd.Spec.ID):
		return cmd.sweeps(sh)
	case cmd.Spec.ID == command.Rename:
		return r.renamesAcrossSlots(sh, cmd)
	case !cmd.prepared && (c.awaitsScript(u, cmd) || cmd.hasStages() || c.needsRehearsal(sh, cmd)):
		return true
	case c.mayRoam(r, sh, cmd):
		return true
	}

	c.noteSources(u, cmd)
	return false
}

// prepare does what must precede a script or a transaction, after the client's earlier commands have
// ended. It returns the error if the command must not run.
func (c *client) prepare(u *upstream, sh *shape, j *job) (refusal string) {
	j.prepared = true
	c.loop.Lock()
	clear(c.sending)
	c.loop.Unlock()

	waited := u.spreadCalled(&j.Command)

	if c.needsRehearsal(sh, &j.Command) {
		refusal = c.rehearse(u, j)
		waited = true
	}
	if waited {
		j.r.call.Deadline = time.Since(c.p.started) + c.p.o.Timeout
	}
	return refusal
}

// hasStages reports whether a transaction is split and has commands without keys. A later command must
// not overtake the stage in which those run.
func (c *Command) hasStages() bool {
	keyless := func(queued Command) bool { return !queued.Spec.HasKeys(queued.Args) }

	return c.isBatch && slices.ContainsFunc(c.Queued, keyless) && c.crossesSlots()
}

func (c *Command) crossesSlots() bool { return c.slot(new([]int), noKeys) == crossSlot }

// sweepKeys is the size of a batch of a sweep. Its calls are answered well within a timeout, and keep the
// other clients of the loop waiting for a few milliseconds.
const sweepKeys = keepParts

// countsKeys reports whether a command takes only keys, and answers how many of them it has found.
func countsKeys(id command.ID) bool {
	return id == command.Del || id == command.Unlink || id == command.Exists || id == command.Touch
}

// sweeps reports whether such a command runs in batches. The keys of one slot stay one command, which is atomic.
func (c *Command) sweeps(sh *shape) bool {
	return len(c.Args) > 1+sweepKeys && countsKeys(c.Spec.ID) && sh.sharded() && c.crossesSlots()
}

// sweep runs the batches in turn, each with a timeout of its own. It goes on after a failure, lest the
// keys of healthy nodes stay, but waits for no node a second time.
func (c *client) sweep(u *upstream, j *job) resp.Value {
	sum := resp.Value{Kind: resp.Integer}
	var failure resp.Value
	var away []string
	isAway := func(key []byte) bool { return len(away) > 0 && slices.Contains(away, u.owner(ring.Slot(key))) }

	for keys := range slices.Chunk(j.Args[1:], sweepKeys) {
		keys = slices.DeleteFunc(slices.Clone(keys), isAway)
		if len(keys) == 0 {
			continue
		}

		batch := Command{Spec: j.Spec, Args: slices.Concat(j.Args[:1], keys), DB: j.DB}
		reply := decode(c.runStep(u, batch, j.r, time.Since(c.p.started)+c.p.o.Timeout))
		sum.Int += reply.Int
		if isError(reply) && !isError(failure) {
			failure = reply
		}
		if !isUnavailable(reply) {
			continue
		}

		addr := blamedNode(reply)
		if addr == "" || slices.Contains(away, addr) {
			break
		}
		away = append(away, addr)
	}

	if isError(failure) {
		return withOutcome(failure, "; the command ran for only some of its keys")
	}
	return sum
}

// blamedNode returns the address that an error of unavailable names, or "".
func blamedNode(failure resp.Value) string {
	addr, _, _ := strings.Cut(strings.TrimPrefix(failure.Text(), replycode.Unavailable+" "), ": ")
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return ""
	}
	return addr
}

// runStep sends a command on behalf of a request, and waits for its encoded reply.
func (c *client) runStep(u *upstream, cmd Command, of *request, deadline time.Duration) []byte {
	step := &request{c: c, cmd: cmd.Spec, account: of.account, proto: of.proto, inner: true}
	step.call.To = step
	step.call.Deadline = deadline

	c.execute(u, &job{cmd, max(kinds[cmd.Spec.ID], forwarded), step})
	c.awaitInFlight()
	return step.reply.Buf
}
