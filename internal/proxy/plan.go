package proxy

import (
	"time"

	"github.com/ringcache/ringcache/internal/command"
	"github.com/ringcache/ringcache/internal/resp"
)

// Side names one of the two upstreams of a proxy that moves from one cache to another.
type Side int

// The sides: Options.Upstream and Options.Old.
const (
	New Side = iota
	Old
)

// Command is a command as a client sends it to a single server.
type Command struct {
	Spec   *command.Command // the subcommand, if there is one; ID is None if only a foreign server has it
	Args   [][]byte
	Queued []Command // for EXEC: the transaction
}

// Do executes commands on one side as a pipeline, in order per slot, and waits for the replies.
// Each call has the whole timeout. A failure is an error reply that begins with RCUNAVAILABLE.
type Do func(Side, []Command) []resp.Value

// Plan decides what happens to commands when there are two sides.
type Plan interface {
	// Route returns the side that is read first. It gets PUBLISH and answers INFO. If direct is
	// set it gets everything, and Run is not called. Route must not block.
	Route() (first Side, direct bool)
	// Run executes what one client has pipelined and returns a reply for each command. It has a
	// goroutine to itself. The client's earlier commands have ended, and its later ones wait.
	Run(do Do, batch []Command) []resp.Value
}

func (p *Proxy) route() (first *upstream, direct bool) {
	if p.o.Plan == nil {
		return p.sides[New], true
	}
	side, direct := p.o.Plan.Route()
	return p.sides[side], direct
}

// runPlan gives the first of the jobs to the Plan, and returns how many.
func (c *client) runPlan(jobs []job) int {
	as, proto := jobs[0].r.account, jobs[0].r.proto
	var batch []Command
	for i, j := range jobs {
		if j.r == nil || j.kind == local || j.r.account != as || j.r.proto != proto || j.kind == blocking && i > 0 {
			break
		}
		batch = append(batch, j.Command)
	}
	c.awaitLanding()
	began := time.Since(c.p.started)
	replies := c.p.o.Plan.Run(func(side Side, cmds []Command) []resp.Value { return c.do(c.p.sides[side], cmds, as, proto) }, batch)
	for i, j := range jobs[:len(batch)] {
		j.r.call.Written = began
		j.r.answer(replies[i])
		c.finish(j.r)
	}
	return len(batch)
}

// do implements Do.
func (c *client) do(u *upstream, cmds []Command, as *account, proto int) []resp.Value {
	requests := make([]request, len(cmds))
	for i, cmd := range cmds {
		r := &requests[i]
		r.c, r.cmd, r.account, r.proto, r.inner = c, cmd.Spec, as, proto, true
		r.call.To, r.call.Deadline = r, time.Since(c.p.started)+c.p.o.Timeout
		c.execute(u, &job{cmd, max(c.p.kindOf(cmd.Spec, cmd.Args), forwarded), r})
	}
	c.awaitLanding()
	replies := make([]resp.Value, len(cmds))
	for i := range requests {
		replies[i] = decode(requests[i].reply.Buf)
	}
	return replies
}
